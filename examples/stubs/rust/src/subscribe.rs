//! Prints the messages of a sharded channel.

use tokio_stream::{StreamExt, once, pending};

use crate::retry::{FRAME_BYTES_MAX, Failure, HEARTBEAT, at_leader, next_frame};
use crate::v1::pub_sub_service_client::PubSubServiceClient;
use crate::v1::subscribe_event::Event;
use crate::v1::subscription_refused::Reason;
use crate::v1::{SubscribeOpen, SubscribeRequest, SubscriptionChange, SubscriptionKind};

pub async fn run(nodes: &[&str], name: &str) -> Result<(), String> {
    let opening = SubscribeRequest {
        open: Some(SubscribeOpen {
            heartbeat: Some(HEARTBEAT),
        }),
        changes: vec![SubscriptionChange {
            kind: SubscriptionKind::Sharded.into(),
            subscribe: vec![name.into()],
            ..Default::default()
        }],
    };

    at_leader(nodes, async |channel| {
        let mut pubsub = PubSubServiceClient::new(channel).max_decoding_message_size(FRAME_BYTES_MAX);
        // The requests never end, because their end would end the call.
        let mut call = pubsub
            .subscribe(once(opening.clone()).chain(pending()))
            .await?
            .into_inner();
        loop {
            for event in next_frame(&mut call).await?.events {
                match event.event {
                    Some(Event::Message(message)) => println!("{}", String::from_utf8_lossy(&message.payload)),
                    Some(Event::Started(_)) => eprintln!("subscribed; earlier messages are lost"),
                    Some(Event::Refused(refused)) => {
                        return Err(match refused.reason {
                            Some(Reason::Redirect(redirect)) => Failure::Redirect(redirect.text),
                            Some(Reason::Error(error)) => error.into(),
                            None => Failure::Again,
                        });
                    }
                    Some(Event::Moved(_)) => return Err(Failure::Again),
                    _ => {}
                }
            }
        }
    })
    .await
}
