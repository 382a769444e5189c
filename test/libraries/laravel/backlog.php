<?php

// The backlog driver of Laravel. See ../backlog_driver_test.go.

$kernel = require __DIR__.'/app.php';
$kernel->bootstrap();
config(['database.redis.default.read_timeout' => 600]);
$queue = app('queue')->connection();
$jobs = (int) $argv[2];

function ready(): void
{
    echo "ready\n";
    fgets(STDIN);
}

function check(bool $ok, string $what): void
{
    global $queue;
    if (!$ok) {
        fwrite(STDERR, $what.': '.$queue->getConnection()->client()->getLastError()."\n");
        exit(1);
    }
}

$steps = [
    'waiting' => fn () => $queue->push(new Fulfil('order')),
    'due' => fn () => $queue->later(-60, new Fulfil('order')),
    'bulk' => function () use ($queue, $jobs) {
        $all = array_map(fn (int $i) => new Fulfil("order $i"), range(1, $jobs));
        ready();
        $queue->bulk($all);
    },
    // Each pop first moves all due jobs to the queue.
    'pop' => function () use ($queue) {
        ready();
        check($queue->pop() !== null, 'pop returned no job');
    },
    'clear' => function () use ($queue, $jobs) {
        ready();
        check($queue->clear('default') >= $jobs, 'clear removed too few jobs');
    },
];
$id = $steps[$argv[1]]();
echo "done $id\n";
