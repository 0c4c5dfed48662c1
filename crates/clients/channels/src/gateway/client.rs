//! The client that fills in a request template for each person.

use async_trait::async_trait;
use chrono::TimeDelta;
use reqwest::Method;
use serde_json::{Value, json};
use url::Url;

use super::{
    callbacks::Callbacks,
    request::{Request, RequestTemplate},
    response::ResponseRule,
};
use crate::{
    Batch, Callback, CallbackReply, Channel, ChannelError, Limits, Member, Message, Secret,
    SendOptions, Sent, SetChange, SetChanged, Status,
    http::{self, Http, Reply},
    kinds::{clock, phone},
    settings::Settings,
    signature::sha256_hex,
};

pub(super) struct Gateway {
    /// Bound to the template's origin, so that no value can change the host.
    http: Http,
    /// The request for a message, or for a member who is added or has changed.
    request: RequestTemplate,
    pub(super) removal: Option<RequestTemplate>,
    pub(super) rule: ResponseRule,
    /// Without it, a test only connects.
    pub(super) test: Option<(RequestTemplate, ResponseRule)>,
    /// The variables that all requests have: the channel's settings, and then its secrets.
    settings: Value,
    pub(super) secrets: Vec<(&'static str, Secret)>,
    /// Adds a vendor's own variables.
    pub(super) derive: fn(&Message, &mut Value) -> Result<(), ChannelError>,
    /// If addresses are phone numbers: the calling code of those without one, or empty.
    pub(super) country_code: Option<String>,
    pub(super) limits: Limits,
    pub(super) callbacks: Option<Callbacks>,
    /// See [`Channel::account`].
    pub(super) account: Option<String>,
}

/// Whether a request has the real secrets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Secrets {
    Real,
    Concealed,
}

fn now_us() -> i64 {
    clock::now().timestamp_micros()
}

impl Gateway {
    /// The caller has checked the host of `request`.
    pub(super) fn new(
        settings: &Settings<'_>,
        request: RequestTemplate,
    ) -> Result<Self, ChannelError> {
        let url = Url::parse(&request.url.start);
        let url = url.map_err(|error| ChannelError::Invalid(error.to_string().into()))?;
        Ok(Self {
            http: Http::with_timeout(url.origin().ascii_serialization(), http::timeout(settings)?)?,
            request,
            removal: None,
            rule: ResponseRule::default(),
            test: None,
            settings: settings.values.clone().into(),
            secrets: Vec::new(),
            derive: |_, _| Ok(()),
            country_code: None,
            callbacks: None,
            account: None,
            limits: Limits {
                people_per_call: 1,
                ..Limits::default()
            },
        })
    }

    fn variables(&self, id: &str, time_us: i64, secrets: Secrets) -> Value {
        let utc = clock::from_micros(time_us);
        let beijing = utc + TimeDelta::hours(8);
        let time = match self.settings["time_format"].as_str() {
            Some("beijing") => beijing.format("%Y-%m-%d %H:%M:%S").to_string(),
            Some("beijing_digits") => beijing.format("%Y%m%d%H%M%S").to_string(),
            _ => clock::rfc3339(utc),
        };
        let mut variables = json!({
            "id": id,
            "settings": self.settings,
            "username": self.settings["username"],
            "time": time,
            "timestamp": time_us / 1_000_000,
            "timestamp_ms": time_us / 1_000,
            "nonce": hex::encode(rand::random::<[u8; 16]>()),
        });
        for (name, secret) in &self.secrets {
            variables[*name] = match secrets {
                Secrets::Real => secret.expose().into(),
                Secrets::Concealed => name.to_uppercase().into(),
            };
        }
        variables
    }

    pub(super) fn message_request(
        &self,
        message: &Message,
        time_us: i64,
        secrets: Secrets,
    ) -> Result<Request, ChannelError> {
        let mut variables = self.variables(&message.id, time_us, secrets);
        for name in ["title", "text", "url", "template_id"] {
            variables[name] = message.content.text(name).into();
        }
        variables["data"] = message.content.object("data").into();
        variables["oneid"] = message.oneid.get().to_string().into();
        variables["address"] = message.address.as_str().into();
        (self.derive)(message, &mut variables)?;
        self.request.render(variables)
    }

    fn member_variables(&self, id: &str, set: &str, member: &Member, secrets: Secrets) -> Value {
        let mut variables = self.variables(id, now_us(), secrets);
        variables["set"] = set.into();
        variables["oneid"] = member.oneid.get().to_string().into();
        variables["address"] = member.address.as_str().into();
        variables["tags"] = json!({});
        member.with_tags(variables)
    }

    async fn call(&self, request: Request) -> Result<Reply, ChannelError> {
        let mut builder = self.http.request(request.method.clone(), request.path());
        for (name, value) in request.headers {
            builder = builder.header(name, value);
        }
        self.http.call(builder.body(request.body)).await
    }
}

fn not_one_person() -> ChannelError {
    ChannelError::unsupported("calls for several people")
}

#[async_trait]
impl Channel for Gateway {
    fn limits(&self) -> Limits {
        self.limits.clone()
    }

    fn normalize(&self, address: &str) -> Option<String> {
        match &self.country_code {
            Some(code) => phone::international(address, code),
            None => crate::channel::any_address(address),
        }
    }

    fn account(&self) -> Option<String> {
        self.account.clone()
    }

    async fn test(&self) -> Result<(), ChannelError> {
        let Some((template, rule)) = &self.test else {
            let reply = self.http.call(self.http.request(Method::HEAD, "")).await;
            return reply.map(drop).map_err(ChannelError::repeatable);
        };
        let request = template.render(self.variables("test", now_us(), Secrets::Real))?;
        let reply = self.call(request).await.map_err(ChannelError::repeatable)?;
        rule.check(&reply)
            .map(drop)
            .map_err(ChannelError::repeatable)
    }

    async fn send(&self, batch: &Batch) -> Result<Sent, ChannelError> {
        self.send_with(batch, &SendOptions::default()).await
    }

    async fn send_with(&self, batch: &Batch, options: &SendOptions) -> Result<Sent, ChannelError> {
        let [message] = &batch.messages[..] else {
            return Err(not_one_person());
        };
        let mut request = self.message_request(message, now_us(), Secrets::Real)?;
        let callbacks = self.callbacks.as_ref();
        if let Some(callbacks) = callbacks {
            callbacks.extend_form(&mut request.body, &message.id, options);
        }
        let reply = self.call(request).await?;
        let failure = self.rule.check(&reply)?;
        let status = failure.map_or(Status::Accepted, |reason| Status::Failed(reason.to_owned()));
        let reference = callbacks.and_then(|callbacks| callbacks.reference(&reply.body));
        Ok(Sent::all(batch, status, reference))
    }

    fn callback(&self, request: &Callback) -> Result<CallbackReply, ChannelError> {
        match &self.callbacks {
            Some(callbacks) => callbacks.receive(request),
            None => Err(ChannelError::unsupported("callbacks")),
        }
    }

    fn preview(&self, message: &Message) -> Result<String, ChannelError> {
        Ok(self
            .message_request(message, now_us(), Secrets::Concealed)?
            .to_text())
    }

    fn preview_member(&self, set: &str, member: &Member) -> Result<String, ChannelError> {
        let variables = self.member_variables("ID", set, member, Secrets::Concealed);
        Ok(self.request.render(variables)?.to_text())
    }

    /// The ID changes with the template, so that a corrected one sends all members again.
    async fn prepare_set(&self, name: &str) -> Result<String, ChannelError> {
        let template = format!("{}{}", self.settings["url"], self.settings["body"]);
        Ok(format!("{}/{name}", &sha256_hex(template.as_bytes())[..16]))
    }

    async fn change_set(&self, set: &str, change: &SetChange) -> Result<SetChanged, ChannelError> {
        let (template, member) = match (&change.add[..], &change.remove[..], &self.removal) {
            ([member], [], _) => (&self.request, member),
            ([], [member], Some(removal)) => (removal, member),
            _ => return Err(not_one_person()),
        };
        let name = set.split_once('/').map_or(set, |(_, name)| name);
        let variables = self.member_variables(&change.key, name, member, Secrets::Real);
        let reply = self.call(template.render(variables)?).await?;
        // A repeated removal finds nothing.
        let is_gone =
            template.method == Method::DELETE && matches!(reply.status.as_u16(), 204 | 404 | 410);
        if !is_gone {
            self.rule.check(&reply)?;
        }
        Ok(SetChanged::default())
    }
}
