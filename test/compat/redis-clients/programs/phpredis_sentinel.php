<?php
// phpredis' RedisSentinel, as sentinel.test.ts describes. PHP has one thread, so it writes while it waits for a line,
// and it has no subscriber. Version 5 cannot give RedisSentinel a CA, so it connects without TLS.
//
//     php phpredis_sentinel.php HOST:PORT[,HOST:PORT...] NAME

const PAUSE_US = 20000;
const TIMEOUT_S = 5.0;

function sentinel(string $address): RedisSentinel
{
    [$host, $port] = explode(':', $address);
    $auth = getenv('SLOTCAST_SENTINEL_PASSWORD');
    if (version_compare(phpversion('redis'), '6', '<')) {
        return new RedisSentinel($host, (int) $port, TIMEOUT_S, null, 0, TIMEOUT_S, $auth);
    }
    return new RedisSentinel(['host' => $host, 'port' => (int) $port, 'readTimeout' => TIMEOUT_S, 'auth' => $auth]);
}

/** A connection that asks the next Sentinel after each error. */
final class Link
{
    private ?Redis $redis = null;
    private int $asked = 0;

    /** @param Closure $find gets a Sentinel, and returns a host and a port, or false */
    public function __construct(private array $sentinels, private Closure $find)
    {
    }

    /** Runs it until it succeeds. */
    public function again(Closure $attempt): mixed
    {
        while (true) {
            try {
                $result = $attempt($this->redis ??= $this->connect());
                if ($result !== false) {
                    return $result;
                }
            } catch (RedisException $error) {
                fwrite(STDERR, $error->getMessage() . "\n");
            }
            $this->redis = null;
            usleep(PAUSE_US);
        }
    }

    private function connect(): Redis
    {
        $sentinel = sentinel($this->sentinels[$this->asked++ % count($this->sentinels)]);
        [$host, $port] = ($this->find)($sentinel) ?: throw new RedisException('the Sentinel names no node');
        $redis = new Redis();
        $redis->connect($host, (int) $port, TIMEOUT_S, null, 0, TIMEOUT_S);
        $redis->auth([getenv('SLOTCAST_USER'), getenv('SLOTCAST_PASSWORD')]);
        return $redis;
    }
}

[, $addresses, $name] = $argv;
$sentinels = explode(',', $addresses);
$leader = new Link($sentinels, fn ($sentinel) => $sentinel->getMasterAddrByName('mymaster'));
$replica = new Link($sentinels, function ($sentinel) {
    $up = array_filter($sentinel->slaves('mymaster') ?: [], fn ($node) => !str_contains($node['flags'], 'down'));
    return $up === [] ? false : [current($up)['ip'], current($up)['port']];
});
for ($count = 1; ; $count++) {
    $leader->again(fn ($redis) => $redis->rPush("$name:log", $count));
    [$input, $none] = [[STDIN], null];
    if (stream_select($input, $none, $none, 0, PAUSE_US) === 0) {
        continue;
    }
    $step = trim(fgets(STDIN) ?: exit(0));
    do {
        $leader->again(fn ($redis) => $redis->rPush("$name:jobs", $step));
        $job = $leader->again(fn ($redis) => $redis->blPop(["$name:jobs"], 1));
    } while (($job[1] ?? null) !== $step);
    $leader->again(fn ($redis) => $redis->set("$name:acknowledged", $count));
    $read = $replica->again(fn ($redis) => $redis->get("$name:acknowledged"));
    if ($read !== "$count") {
        throw new LogicException("the replica has $read instead of $count");
    }
    echo json_encode(['step' => $step]), "\n";
}
