<?php
// Laravel's Redis queue. It uses phpredis, and Predis for Sentinels.

use Illuminate\Container\Container;
use Illuminate\Queue\RedisQueue;
use Illuminate\Redis\RedisManager;

error_reporting(E_ALL & ~E_DEPRECATED);
foreach (['Illuminate/Queue', 'Illuminate/Redis', 'Predis'] as $package) {
    require_once "$package/autoload.php";
}
if (!extension_loaded('redis')) {
    exit(1);
}

/** The server, as `environmentOf` in targets.ts describes it. */
function connect(): RedisManager
{
    $database = (int) getenv('FLOW_DATABASE');
    $nodes = array_map(
        fn ($address) => array_combine(['host', 'port'], explode(':', $address)),
        explode(',', getenv('FLOW_ADDRESSES')),
    );
    $sentinel = ['replication' => 'sentinel', 'service' => getenv('FLOW_MASTER'), 'parameters' => compact('database')];
    [$client, $config] = match (getenv('FLOW_MODE')) {
        'plain' => ['phpredis', ['default' => $nodes[0] + compact('database')]],
        'sentinel' => ['predis', ['default' => $nodes, 'options' => $sentinel]],
        'cluster' => ['phpredis', ['clusters' => ['default' => $nodes], 'options' => ['cluster' => 'redis']]],
    };
    return new RedisManager(new Container(), $client, $config);
}

function equal($actual, $expected): void
{
    if ($actual !== $expected) {
        throw new Exception(json_encode($actual) . ' is not ' . json_encode($expected));
    }
}

/** Waits for the next job, and checks its name and the number of its attempt. */
function take(RedisQueue $queue, string $name, int $attempt)
{
    $until = time() + 30;
    while (($job = $queue->pop()) === null && time() < $until) {
        usleep(50_000);
    }
    equal([$job?->getName(), $job?->attempts()], [$name, $attempt]);
    return $job;
}

$flows = [
    'jobs' => function (RedisQueue $queue) {
        $queue->push('first');
        $queue->push('second');
        take($queue, 'first', 1)->delete();
        take($queue, 'second', 1)->delete();
        equal($queue->size(), 0);
    },
    'delay' => function (RedisQueue $queue) {
        $due = time() + 2;
        $queue->later(2, 'delayed');
        take($queue, 'delayed', 1)->delete();
        equal(time() >= $due, true);
    },
    'release' => function (RedisQueue $queue) {
        $queue->push('retried');
        take($queue, 'retried', 1)->release(1);
        take($queue, 'retried', 2)->delete();
    },
    'abandoned' => function (RedisQueue $queue) {
        $queue->push('abandoned');
        take($queue, 'abandoned', 1);
        take($queue, 'abandoned', 2)->delete();
    },
    // One script removes all due jobs, and then pushes them.
    'backlog' => function (RedisQueue $queue) {
        for ($i = 0; $i < 100; $i++) {
            $jobs = [];
            for ($k = 0; $k < 500; $k++) {
                $id = md5("$i $k");
                $jobs[json_encode(['id' => $id, 'job' => 'due', 'data' => str_repeat('x', 720), 'attempts' => 0])] = 1;
            }
            $queue->getConnection()->zadd($queue->getQueue(null) . ':delayed', $jobs);
        }
        take($queue, 'due', 1)->delete();
        equal($queue->size(), 49_999);
        $queue->clear(null);
    },
];

foreach (array_slice($argv, 1) as $name) {
    try {
        $queue = new RedisQueue(connect(), '{' . getenv('FLOW_PREFIX') . "-$name}", 'default', 2);
        $queue->setContainer(new Container());
        $flows[$name]($queue);
        echo "ok $name\n";
    } catch (Throwable $error) {
        echo "failed $name: {$error->getMessage()}\n";
    }
}
