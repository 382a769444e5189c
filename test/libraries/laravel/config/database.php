<?php

[$host, $port] = explode(':', explode(',', getenv('NODES'))[0]);
$trivet = ['host' => $host, 'port' => $port, 'database' => 0, 'read_write_timeout' => 60];

return [
    'default' => 'none',
    'redis' => [
        'client' => getenv('REDIS_CLIENT'), // phpredis or predis
        'default' => $trivet,
        'cache' => ['database' => 1] + $trivet,
    ],
];
