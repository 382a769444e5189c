// What operators can do with the cluster.

import { one, run, sound } from '../api.js'
import { bytes, plural, sentence } from '../format.js'
import { saveDownload } from '../save.js'

export const transfer = m => ({
  title: `Make ${m.name} the leader`, verb: 'Make leader',
  text: 'The current leader hands over. Writes pause for a few milliseconds, and clients see no errors.',
  run: async () => {
    await one('RAFT', 'TRANSFER', m.name)
    return `${m.name} is now the leader.`
  },
})

export const remove = m => ({
  title: `Remove ${m.name}`, verb: 'Remove', danger: true,
  text: `${m.name} leaves the cluster and loses its vote, and its clients are disconnected. It can rejoin after a restart.`,
  run: async () => {
    const [reply] = await run([['RAFT', 'REMOVE', m.name]])
    const consequences = reply?.consequences
    if (!consequences) {
      sound(reply)
      return `Removed ${m.name}.`
    }
    return {
      title: `Remove ${m.name} anyway?`, text: sentence(consequences), verb: 'Remove anyway', danger: true,
      run: async () => {
        await one('RAFT', 'REMOVE', m.name, 'YES')
        return `Removed ${m.name}.`
      },
    }
  },
})

export const keep = m => ({
  title: `Keep the data on ${m.name}`, verb: 'Keep this copy', danger: true,
  text: `${m.name} becomes the leader. Each member whose data differs sets it aside as evidence and gets a copy from ${m.name}, one at a time.`,
  run: async () => {
    await one('RAFT', 'KEEP', m.name)
    return `${m.name} is now the leader, and the members that differ are being replaced.`
  },
})

export const backup = (keys, size) => ({
  title: 'Take a backup', verb: 'Download', stoppable: true,
  text: `Your browser downloads a copy of all data: ${plural(keys, 'key')}, about ${bytes(size)}. Clients are not interrupted. The file is not encrypted, so keep it safe. Load it with trivet restore.`,
  run: (_, task) => saveDownload('/api/backup', undefined, `trivet-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}.backup`, task),
})

export const pause = {
  title: 'Pause writes', verb: 'Pause writes',
  text: 'Writes wait on all nodes until you resume them or the time is up. Reads continue. Clients with short timeouts will see errors.',
  fields: [{ label: 'Minutes', name: 'minutes', type: 'number', min: 1, max: 1440, value: 5 }],
  run: async ({ minutes }) => {
    await one('CLIENT', 'PAUSE', `${minutes * 60000}`, 'WRITE')
    return `Writes are paused for ${plural(+minutes, 'minute')}.`
  },
}

export const resume = {
  title: 'Resume writes', verb: 'Resume', text: 'All waiting writes run immediately.',
  run: async () => {
    await one('CLIENT', 'UNPAUSE')
    return 'Writes have resumed.'
  },
}
