'use strict';

/**
 * Makes a client of node-redis send a command again if its connection dies first, as ioredis does. BullMQ 6.7.0
 * does not recognize node-redis's errors for that, and fails the job whose completion it was reporting.
 * @param {import('redis').RedisClientType} client
 */
function resend(client) {
  const inner = client._self; // all commands go through its sendCommand
  const send = inner.sendCommand.bind(inner);
  inner.sendCommand = async (...args) => {
    for (;;) {
      try {
        return await send(...args);
      } catch (error) {
        const reconnecting = client.isOpen && !client.isReady;
        if (!reconnecting) throw error;
      }
    }
  };
  return client;
}

module.exports = {resend};
