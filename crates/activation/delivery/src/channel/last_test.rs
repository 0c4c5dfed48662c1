//! Tests a channel, and keeps a failure in `channel-test/NAME` until an edit or a good test.

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex, Message, ToMessage,
    catalog::{Expected, RecordChange},
};

use crate::{ChannelView, Engine, Result, codec};

/// The last test of a channel, which failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTest {
    /// When it ended, in UTC microseconds.
    pub time: i64,
    /// What was wrong. It can name the channel's settings.
    pub problem: Message,
    /// The revision of the channel that was tested.
    revision: LogIndex,
}

pub(super) fn key(name: &str) -> String {
    format!("channel-test/{}", name.to_lowercase())
}

impl Engine {
    /// Reads a channel's secrets again and checks them with its service. Returns what is wrong.
    #[tagma_macros::boxed]
    pub async fn test_channel(&self, name: &str) -> Result<Option<Message>> {
        let revision = self.channel_view(name)?.revision;
        if self.is_copy() {
            return Ok(Some(tagma_core::catalog::copy_held()));
        }
        self.close_channel(name);
        let problem = match self.open_channel(name) {
            Ok(channel) => channel.client.test().await.err().map(|e| e.to_message()),
            Err(error) if error.kind() == ErrorKind::NotFound => return Err(error),
            Err(error) => Some(error.with_settings()),
        };
        // The lock keeps the channel from being deleted before the result is stored.
        let _serial = self.changing.lock().await;
        let is_current = self.channel_view(name)?.revision == revision;
        let change = match problem.clone().filter(|_| is_current) {
            Some(problem) => {
                let failed = FailedTest {
                    time: self.host.now(),
                    problem,
                    revision,
                };
                codec::put_record(key(name), Expected::Any, &failed, Vec::new())
            }
            None if is_current && self.host.record(&key(name)).is_some() => {
                RecordChange::delete(key(name), Expected::Any)
            }
            _ => return Ok(problem),
        };
        // The caller needs the result even if it cannot be stored.
        if let Err(error) = self.host.commit(vec![change]).await {
            tracing::warn!(channel = name, %error, "cannot store the result of a channel test");
        }
        Ok(problem)
    }

    /// The last test of `channel`, if it failed and the channel has not changed since.
    pub fn failed_test(&self, channel: &ChannelView) -> Result<Option<FailedTest>> {
        let record = self.host.record(&key(channel.document.name.as_str()));
        let failed: Option<FailedTest> = record.as_ref().map(codec::from_record).transpose()?;
        Ok(failed.filter(|failed| failed.revision == channel.revision))
    }
}
