// redis-rs' SentinelClient, as sentinel.test.ts describes. It connects without TLS, which would double the build.
//
//     redis-rs-sentinel HOST:PORT[,HOST:PORT...] NAME

use redis::sentinel::{SentinelClient, SentinelNodeConnectionInfo, SentinelServerType};
use redis::{Commands, Connection, RedisConnectionInfo, RedisResult};
use std::collections::HashSet;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{LazyLock, Mutex};
use std::{env, io, thread, time::Duration};

const PAUSE: Duration = Duration::from_millis(20);

static ACKNOWLEDGED: AtomicU64 = AtomicU64::new(0);
static POPPED: LazyLock<Mutex<HashSet<String>>> = LazyLock::new(Mutex::default);
static HEARD: LazyLock<Mutex<HashSet<String>>> = LazyLock::new(Mutex::default);

fn variable(name: &str) -> String {
    env::var(name).expect(name)
}

fn key(suffix: &str) -> String {
    format!("{}:{suffix}", env::args().nth(2).expect("a name"))
}

/// A connection that asks the Sentinels again after each error.
struct Link {
    client: SentinelClient,
    connection: Option<Connection>,
}

impl Link {
    fn to(kind: SentinelServerType) -> Link {
        let password = variable("SLOTCAST_SENTINEL_PASSWORD");
        let addresses = env::args().nth(1).expect("addresses");
        let sentinels = addresses.split(',').map(|address| format!("redis://:{password}@{address}"));
        let login = RedisConnectionInfo::default()
            .set_username(variable("SLOTCAST_USER"))
            .set_password(variable("SLOTCAST_PASSWORD"));
        let node = SentinelNodeConnectionInfo::default().set_redis_connection_info(login);
        let client = SentinelClient::build(sentinels.collect(), "mymaster".to_string(), Some(node), kind);
        Link { client: client.expect("valid addresses"), connection: None }
    }

    /// Runs it after a pause, until it succeeds.
    fn again<T>(&mut self, attempt: impl Fn(&mut Connection) -> RedisResult<T>) -> T {
        loop {
            thread::sleep(PAUSE);
            let opened = self.connection.take().map_or_else(|| self.client.get_connection(), Ok);
            match opened.and_then(|mut connection| Ok((attempt(&mut connection)?, connection))) {
                Ok((result, connection)) => {
                    self.connection = Some(connection);
                    return result;
                }
                Err(error) => eprintln!("{error}"),
            }
        }
    }
}

fn forever(work: fn(&mut Connection) -> RedisResult<()>) {
    thread::spawn(move || {
        let mut leader = Link::to(SentinelServerType::Master);
        loop {
            leader.again(work);
        }
    });
}

fn main() {
    forever(|leader| {
        let _: u64 = leader.rpush(key("log"), ACKNOWLEDGED.load(SeqCst) + 1)?;
        ACKNOWLEDGED.fetch_add(1, SeqCst);
        Ok(())
    });
    forever(|leader| {
        let (_, job): (String, String) = leader.blpop(key("jobs"), 0.0)?;
        POPPED.lock().unwrap().insert(job);
        Ok(())
    });
    forever(|leader| {
        let mut subscription = leader.as_pubsub();
        subscription.subscribe(key("news"))?;
        loop {
            let message = subscription.get_message()?.get_payload()?;
            HEARD.lock().unwrap().insert(message);
        }
    });
    let mut leader = Link::to(SentinelServerType::Master);
    let mut replica = Link::to(SentinelServerType::Replica);
    for step in io::stdin().lines().map(Result::unwrap) {
        let before = ACKNOWLEDGED.load(SeqCst);
        let has = |seen: &Mutex<HashSet<String>>| seen.lock().unwrap().contains(&step);
        while !(has(&POPPED) && has(&HEARD) && ACKNOWLEDGED.load(SeqCst) > before) {
            let _: u64 = leader.again(|at| at.rpush(key("jobs"), &step));
            let _: u64 = leader.again(|at| at.publish(key("news"), &step));
        }
        let count = ACKNOWLEDGED.load(SeqCst);
        let () = leader.again(|at| at.set(key("acknowledged"), count));
        let read: u64 = replica.again(|at| at.get(key("acknowledged")));
        assert_eq!(read, count);
        println!("{{\"step\": \"{step}\"}}");
    }
}
