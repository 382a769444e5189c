<?php

// The census program of Laravel. The setup is its prefix. See ../conformance_test.go.

$kernel = require __DIR__.'/app.php';
$kernel->bootstrap();
$prefix = $argv[1] === 'none' ? '' : $argv[1];
config(['database.redis.options.prefix' => $prefix, 'queue.connections.redis.retry_after' => 3600]);
$queue = app('queue')->connection();

// Laravel counts only all states together.
function report(int $running, int $delayed): void
{
    global $queue, $prefix;
    $waiting = $queue->size() - $running - $delayed;
    if ($queue->getConnection()->llen('queues:default:notify') !== $waiting) {
        exit(1);
    }
    echo json_encode(['name' => $prefix.'queues:default'] + compact('waiting', 'running', 'delayed')), "\n";
}

foreach (range(1, 3) as $_) {
    $queue->push(new Fulfil('needle'));
    $queue->later(3600, new Fulfil('needle'));
}

// A batch over the limit throws, and leaves the connection in step.
$queue->getConnection()->config('SET', 'queue-limits', '*=1000');
try {
    $queue->bulk(array_fill(0, 2000, new Fulfil('refused')));
    exit(1);
} catch (RedisException $e) {
    str_starts_with($e->getMessage(), 'QUEUEFULL') || throw $e;
}
$queue->getConnection()->config('SET', 'queue-limits', '');

$queue->pop();
report(1, 3);
echo "ready\n";
fgets(STDIN);
report(1, 0);
