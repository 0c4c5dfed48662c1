//! The kind `wecom_message`: a group message to customers, which a staff member must confirm.

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;
use serde_json::{Value, json};

use super::{
    app::{CANCELLED, CORP_ID, NO_RECIPIENT, NOT_A_CONTACT, SECRET, STAFF_CODES, WECOM},
    contacts, results, source,
};
use crate::{
    AddressType, Batch, Callback, CallbackReply, Channel, ChannelError, Content, Escape, FieldInfo,
    KindInfo, Limits, Medium, Message, Mode, Rate, Sent, Status,
    settings::Settings,
    wechat::{
        api::{Api, CodedReply, items, opaque_id},
        envelope::{self, Envelope},
    },
};

pub(crate) static KIND: KindInfo = KindInfo {
    name: "wecom_message",
    title: "WeCom group message",
    mode: Mode::Send,
    medium: Medium::Wechat,
    address: AddressType::WecomContact,
    settings: &[
        CORP_ID,
        SECRET,
        envelope::TOKEN,
        envelope::KEY,
        FieldInfo::ENDPOINT,
        FieldInfo::TIMEOUT,
    ],
    content: &[
        FieldInfo::new("text", "Text")
            .required()
            .escaped(Escape::Text)
            .at_most(4_000),
        FieldInfo::new("url", "Address of a link card")
            .escaped(Escape::Url)
            .at_most(2_048),
        FieldInfo::new("title", "Title of the link card; required with `url`").at_most(128),
        FieldInfo::new("description", "Description on the link card").at_most(512),
        FieldInfo::new("image_url", "Picture on the link card")
            .escaped(Escape::Url)
            .at_most(2_048),
    ],
    open,
};

/// WeCom's limits on each of its calls.
pub(super) const RATES: [Rate; 2] = [
    Rate {
        calls: 10_000,
        per: Duration::from_secs(60),
    },
    Rate {
        calls: 150_000,
        per: Duration::from_secs(3_600),
    },
];

struct GroupMessages {
    api: Api,
    envelope: Option<Envelope>,
}

fn open(settings: &Settings<'_>) -> Result<Arc<dyn Channel>, ChannelError> {
    let api = Api::open(&WECOM, settings)?;
    Ok(Arc::new(GroupMessages {
        envelope: Envelope::open(settings, api.id())?,
        api,
    }))
}

fn task(messages: &[Message]) -> Result<Value, ChannelError> {
    // With a sender and no list, WeCom would address all of the sender's customers.
    let Some(Message { content, staff, .. }) = messages.first() else {
        return Err(ChannelError::Invalid("a batch must not be empty".into()));
    };
    let customers: Vec<_> = messages.iter().map(|message| &message.address).collect();
    let mut task = json!({
        "chat_type": "single",
        "external_userid": customers,
        // Otherwise staff could add customers who opted out or are held out.
        "allow_select": false,
    });
    if let Some(staff) = staff {
        task["sender"] = staff.as_str().into();
    }
    with_content(task, content)
}

/// A request with the text and the link card of `content` added.
pub(super) fn with_content(mut request: Value, content: &Content) -> Result<Value, ChannelError> {
    request["text"] = json!({"content": content.text("text")});
    match (content.text("url"), content.text("title")) {
        ("", _) => {}
        // A title that is rendered from a tag can be empty for one person.
        (_, "") if content.get("title").is_some() => {
            return Err(ChannelError::rejected(
                "missing_value",
                "the `title` is empty",
            ));
        }
        (_, "") => {
            return Err(ChannelError::Invalid(
                "content with a `url` needs a `title`".into(),
            ));
        }
        (url, title) => {
            let (description, image) = (content.text("description"), content.text("image_url"));
            let link = json!({"title": title, "url": url, "desc": description, "picurl": image});
            request["attachments"] = json!([{"msgtype": "link", "link": link}]);
        }
    }
    Ok(request)
}

impl GroupMessages {
    async fn task_ids(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<BTreeSet<String>, ChannelError> {
        match reference {
            Some(id) => Ok(BTreeSet::from([id.to_owned()])),
            None => results::lost_task_ids(&self.api, batch).await,
        }
    }

    /// The result of a call that created no task. Only a cause that all people share fails them.
    async fn failure(&self, batch: &Batch, reply: CodedReply) -> Result<Sent, ChannelError> {
        let failed = |reason: String| Ok(Sent::all(batch, Status::Failed(reason), None));
        let is_alone = batch.messages.len() == 1;
        if reply.code == NO_RECIPIENT || (reply.code == NOT_A_CONTACT && is_alone) {
            return failed("not_a_contact".to_owned());
        }
        let has_one_sender = is_alone || batch.messages.iter().all(|one| one.staff.is_some());
        if let Some(reason) = reply.reason(STAFF_CODES).filter(|_| has_one_sender) {
            contacts::require_staff(&self.api).await?;
            return failed(reason);
        }
        self.api.success_for_people(reply)?;
        Err(self.api.lacks("msgid"))
    }
}

#[async_trait]
impl Channel for GroupMessages {
    fn limits(&self) -> Limits {
        Limits {
            people_per_call: 10_000,
            rates: RATES.to_vec(),
            same_content: true,
            can_look_up: true,
            ..Limits::default()
        }
    }

    fn normalize(&self, address: &str) -> Option<String> {
        opaque_id(address)
    }

    fn account(&self) -> Option<String> {
        Some(self.api.account())
    }

    async fn test(&self) -> Result<(), ChannelError> {
        contacts::staff(&self.api).await.map(drop)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        let task = task(&batch.messages)?;
        let reply = self
            .api
            .call("externalcontact/add_msg_template", Some(&task))
            .await?;
        // A task that has an ID exists, whatever the code.
        let Some(id) = reply.message_id() else {
            return self.failure(batch, reply).await;
        };
        let rejected: HashSet<_> = items(&reply.body["fail_list"])
            .iter()
            .filter_map(Value::as_str)
            .collect();
        let statuses = batch.messages.iter().map(|message| {
            if rejected.contains(message.address.as_str()) {
                Status::Failed("rejected".to_owned())
            } else {
                Status::AwaitingStaff
            }
        });
        Ok(Sent {
            statuses: statuses.collect(),
            reference: Some(id),
        })
    }

    async fn look_up(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        let found = match reference {
            Some(id) => results::of_task(&self.api, id).await?,
            None => results::of_lost_task(&self.api, batch).await?,
        };
        Ok(batch
            .messages
            .iter()
            .map(|message| found.get(&message.address).cloned())
            .collect())
    }

    async fn look_up_unsent(
        &self,
        batch: &Batch,
        reference: Option<&str>,
    ) -> Result<Vec<Option<Status>>, ChannelError> {
        let mut found = results::Results::new();
        for id in self.task_ids(batch, reference).await? {
            for (customer, status) in results::before_cancelling(&self.api, &id).await? {
                results::merge(&mut found, customer, status);
            }
        }
        let messages = batch.messages.iter();
        Ok(messages
            .map(|message| found.get(&message.address).cloned())
            .collect())
    }

    async fn cancel(&self, batch: &Batch, reference: Option<&str>) -> Result<(), ChannelError> {
        for id in self.task_ids(batch, reference).await? {
            let body = json!({"msgid": id});
            let path = "externalcontact/cancel_groupmsg_send";
            let reply = self.api.call(path, Some(&body)).await;
            let reply = reply.map_err(ChannelError::repeatable)?;
            if reply.code != CANCELLED {
                self.api.success(reply).map_err(ChannelError::repeatable)?;
            }
        }
        Ok(())
    }

    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        let envelope = Envelope::required(self.envelope.as_ref())?;
        source::acknowledge(envelope, request)
    }
}
