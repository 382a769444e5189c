<?php

// Laravel for TestActionsRelease. See ../release_test.go.

$kernel = require __DIR__.'/app.php';
$kernel->bootstrap();

final class Charge implements Illuminate\Contracts\Queue\ShouldQueue
{
    use Illuminate\Bus\Queueable, Illuminate\Queue\InteractsWithQueue;

    public function handle(): void
    {
        $redis = app('redis')->connection();
        if ($redis->del('hold')) {
            $redis->sadd('held', $this->job->uuid());
            sleep(3600);
        }
        $redis->sadd('ran', $this->job->uuid());
    }
}

if ($argv[1] === 'work') {
    config(['queue.connections.redis.block_for' => 50]); // so that a job has to wake it
    exit($kernel->call('queue:work', ['--timeout' => 0, '--sleep' => 0]));
}
Illuminate\Queue\Queue::createPayloadUsing(function ($connection, $queue, $payload) {
    $GLOBALS['uuid'] = $payload['uuid'];

    return [];
});
while (fgets(STDIN)) {
    app(Illuminate\Contracts\Bus\Dispatcher::class)->dispatch(new Charge);
    echo "done $uuid\n";
}
