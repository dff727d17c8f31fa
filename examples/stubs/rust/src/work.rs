//! Runs the jobs of a queue. Any node serves a worker, so it is never redirected.

use std::collections::HashMap;
use std::error::Error;
use std::time::Duration;

use serde_json::Value;
use tokio::sync::mpsc::unbounded_channel;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_stream::wrappers::UnboundedReceiverStream;
use uuid::Uuid;

use crate::retry::{FRAME_BYTES_MAX, Failure, SILENCE, at_leader};
use crate::v1::job_outcome::Outcome;
use crate::v1::job_service_client::JobServiceClient;
use crate::v1::{JobOutcome, JobServiceWorkRequest as Request, LeasedJob, WorkOpen};

/// Your work goes here. It returns the job's result as JSON.
async fn square(data: &[u8]) -> Result<String, Box<dyn Error>> {
    let data: Value = serde_json::from_slice(data)?;
    println!("{data}");
    let n = data["n"].as_i64().ok_or("n is not an integer")?;
    let pause = Duration::try_from_secs_f64(data["seconds"].as_f64().unwrap_or(0.0))?;
    sleep(pause).await;
    Ok(n.checked_pow(2).ok_or("n is too large")?.to_string())
}

async fn outcome_of(job: LeasedJob) -> JobOutcome {
    let outcome = match square(&job.data).await {
        Ok(result) => Outcome::Done(result.into()),
        Err(error) => Outcome::Failed(error.to_string()),
    };
    JobOutcome {
        token: job.token,
        outcome: Some(outcome),
        ..Default::default()
    }
}

pub async fn run(nodes: &[&str], queue: &str) -> Result<(), String> {
    let mut opening = WorkOpen {
        queues: vec![queue.into()],
        worker: format!("stub-{}", Uuid::new_v4()),
        concurrency: 4,
        ..Default::default()
    };
    // A job stays here, by its token, until the node confirms its outcome.
    let mut held: HashMap<String, Option<JobOutcome>> = HashMap::new();
    let mut handlers = JoinSet::new();

    at_leader(nodes, async |channel| {
        // A new call takes over the jobs of the last one.
        opening.held = held.keys().cloned().collect();
        let outcomes = held.values().flatten().cloned().collect();
        let (outbox, requests) = unbounded_channel();
        // A send fails only if the call has ended, which its next frame reports.
        _ = outbox.send(Request {
            open: Some(opening.clone()),
            outcomes,
            ..Default::default()
        });
        let mut jobs = JobServiceClient::new(channel).max_decoding_message_size(FRAME_BYTES_MAX);
        let mut call = jobs.work(UnboundedReceiverStream::new(requests)).await?.into_inner();
        let (mut heard, mut silence) = (Instant::now(), SILENCE);
        loop {
            let frame = tokio::select! {
                frame = call.message() => frame?.ok_or(Failure::Again)?,
                () = sleep_until(heard + silence) => return Err(Failure::Again),
                Some(ended) = handlers.join_next() => {
                    let outcome: JobOutcome = ended.map_err(|panic| Failure::Fatal(panic.to_string()))?;
                    held.insert(outcome.token.clone(), Some(outcome.clone()));
                    _ = outbox.send(Request { outcomes: vec![outcome], ..Default::default() });
                    continue;
                }
            };
            heard = Instant::now();
            opening.resumes |= frame.ready;
            for token in &frame.confirmed {
                held.remove(token);
            }
            for job in frame.jobs {
                held.insert(job.token.clone(), None);
                handlers.spawn(outcome_of(job));
            }
            if let Some(ping) = frame.ping {
                // The answer renews the leases.
                _ = outbox.send(Request {
                    running: held.keys().cloned().collect(),
                    ..Default::default()
                });
                silence = ping.try_into().unwrap_or(SILENCE);
            }
            for warning in frame.warnings {
                eprintln!("{warning}");
            }
        }
    })
    .await
}
