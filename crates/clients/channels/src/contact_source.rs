//! [`ContactSource`]: the customers of a WeCom corporation or the followers of an Official Account.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use async_trait::async_trait;
use reqwest::header::CONTENT_TYPE;
use serde_json::{Map, Value};
use tagma_core::time::{MICROS_PER_SECOND, check_timestamp};

use crate::{
    Callback, CallbackReply, ChannelError, Environment, FieldInfo,
    http::Http,
    settings::{self, Settings, scalar},
    wechat::{
        self,
        api::{Api, Vendor},
        envelope::{self, Envelope},
        xml::XmlFields,
    },
    wecom,
};

/// Both services wait 5 seconds for the response to a callback.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(4);

const SETTINGS: [FieldInfo; 7] = [
    FieldInfo::new("secret", "Secret of the app")
        .required()
        .secret(),
    envelope::TOKEN,
    envelope::KEY,
    FieldInfo::new("forward_url", "Server that also receives each callback"),
    FieldInfo::new(
        "exclude_tags",
        "Tags and groups to omit, separated by commas",
    ),
    FieldInfo::ENDPOINT,
    FieldInfo::TIMEOUT,
];

/// A customer of one staff member, or a follower. Unknown strings are empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct ContactRecord {
    /// The `external_userid` or openid.
    pub id: String,
    /// The staff member's `userid`.
    pub staff: String,
    /// The person's `unionid`.
    pub unionid: String,
    /// The person's nickname.
    pub name: String,
    /// The name that staff gave the person.
    pub remark: String,
    /// Their notes.
    pub description: String,
    /// The names of their tags, sorted and separated by commas.
    pub tags: String,
    /// The same tags as `GROUP/NAME`. In WeCom, a name is unique only within its group.
    pub grouped_tags: String,
    /// The first mobile number that staff have noted.
    pub mobile: String,
    /// The further ones, separated by commas.
    pub other_mobiles: String,
    /// The parameter of the QR code or link by which the person came.
    pub channel_code: String,
    /// The service's code for how the person came.
    pub add_way: String,
    /// When the person came, in microseconds since 1970.
    pub added_at: i64,
}

impl ContactRecord {
    /// Whether an admin assigned the customer to this staff member.
    pub fn is_transferred(&self) -> bool {
        self.add_way == "202"
    }

    /// Whether a colleague shared the customer with this staff member.
    pub fn is_shared(&self) -> bool {
        self.add_way == "201"
    }
}

/// The position in a listing. A call that fails leaves it usable.
#[derive(Debug, Default)]
pub struct Listing {
    pub(crate) cursor: Option<String>,
    /// Followers who are listed, and not yet described.
    pub(crate) pending: Vec<String>,
    /// Whether the last page has been read.
    pub is_complete: bool,
    /// The staff whose customers the service has withheld for lack of a licence.
    pub unlicensed: BTreeSet<String>,
    /// The IDs of the contacts' tags that the service's list of tags lacks.
    pub unknown_tags: BTreeSet<String>,
}

/// The names of an account's tags.
#[derive(Debug, Default)]
pub struct TagNames {
    /// By ID.
    imported: BTreeMap<String, TagName>,
    /// The IDs of the other tags.
    excluded: BTreeSet<String>,
}

#[derive(Debug)]
struct TagName {
    plain: String,
    grouped: String,
}

impl TagNames {
    /// Whether two tags differ only in their group.
    pub fn has_equal_names(&self) -> bool {
        let names = BTreeSet::from_iter(self.imported.values().map(|name| &name.plain));
        names.len() < self.imported.len()
    }

    pub(crate) fn is_known(&self, id: &str) -> bool {
        self.imported.contains_key(id) || self.excluded.contains(id)
    }

    pub(crate) fn join<'a>(&self, ids: impl Iterator<Item = &'a Value>) -> String {
        self.join_by(ids, |name| name.plain.as_str())
    }

    pub(crate) fn join_grouped<'a>(&self, ids: impl Iterator<Item = &'a Value>) -> String {
        self.join_by(ids, |name| name.grouped.as_str())
    }

    fn join_by<'a>(
        &self,
        ids: impl Iterator<Item = &'a Value>,
        spelling: fn(&TagName) -> &str,
    ) -> String {
        let names = ids.filter_map(|id| self.imported.get(&text(id)));
        Vec::from_iter(BTreeSet::from_iter(names.map(spelling))).join(",")
    }
}

/// What a callback says about one person.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ContactNotice {
    /// The `external_userid` or openid.
    pub id: String,
    /// The staff member, or empty.
    pub staff: String,
    /// Microseconds since 1970.
    pub time: i64,
    /// Whether the person's records may have changed.
    pub is_change: bool,
    /// An action that no listing shows: `left`, `scanned` or `clicked`.
    pub action: Option<&'static str>,
    /// The parameter of the QR code, or the key or address of the menu item.
    pub code: String,
}

/// The calls and callbacks that differ between the two services.
#[async_trait]
pub(crate) trait Protocol: Sync {
    fn vendor(&self) -> &'static Vendor;

    fn tag_cache_seconds(&self) -> i64;

    /// The ID, group and name of each tag.
    async fn tags(&self, api: &Api) -> Result<Vec<[String; 3]>, ChannelError>;

    async fn page(
        &self,
        api: &Api,
        listing: &mut Listing,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError>;

    async fn records(
        &self,
        api: &Api,
        id: &str,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError>;

    async fn unassigned(&self, _api: &Api) -> Result<Vec<ContactRecord>, ChannelError> {
        Ok(Vec::new())
    }

    fn acknowledge(
        &self,
        envelope: &Envelope,
        request: &Callback,
    ) -> Result<CallbackReply, ChannelError>;

    fn notice(&self, event: &XmlFields) -> Option<ContactNotice>;
}

/// A client that only reads from one account.
pub struct ContactSource {
    protocol: &'static dyn Protocol,
    api: Api,
    envelope: Option<Envelope>,
    forward: Option<Http>,
    excluded: BTreeSet<String>,
}

fn protocol(kind: &str) -> Result<&'static dyn Protocol, ChannelError> {
    match kind {
        "wecom" => Ok(&wecom::source::Customers),
        "official_account" => Ok(&wechat::source::Followers),
        _ => Err(ChannelError::Invalid(
            "expected a connector of kind `wecom` or `official_account`".into(),
        )),
    }
}

impl ContactSource {
    /// Checks the keys and types of a connector's settings. Reads nothing.
    pub fn validate(kind: &str, values: &Map<String, Value>) -> Result<(), ChannelError> {
        let id = protocol(kind)?.vendor().id_setting;
        let mut fields = vec![FieldInfo::new(id, "ID of the account").required()];
        fields.extend(SETTINGS);
        settings::validate("setting", &fields, values)
    }

    /// Reads the secrets and checks the allow-lists, without connecting.
    pub fn open(
        kind: &str,
        values: &Map<String, Value>,
        environment: &Environment,
    ) -> Result<Self, ChannelError> {
        Self::validate(kind, values)?;
        let settings = Settings {
            values,
            environment,
        };
        let protocol = protocol(kind)?;
        let api = Api::open(protocol.vendor(), &settings)?;
        let forward = settings
            .optional("forward_url")
            .map(|url| Http::allowed(&settings, &url));
        let excluded = settings.optional("exclude_tags").unwrap_or_default();
        let excluded = excluded
            .split([',', '，'])
            .map(|name| name.trim().to_owned());
        Ok(Self {
            protocol,
            envelope: Envelope::open(&settings, api.id())?,
            api,
            forward: forward.transpose()?,
            excluded: excluded.filter(|name| !name.is_empty()).collect(),
        })
    }

    /// See [`crate::Channel::account`].
    pub fn account(&self) -> String {
        self.api.account()
    }

    /// How long to reuse [`Self::tag_names`], to stay within the service's quota.
    pub fn tag_cache_micros(&self) -> i64 {
        self.protocol.tag_cache_seconds() * MICROS_PER_SECOND
    }

    /// Checks the credentials and permissions by reading the tags and the first page.
    pub async fn test(&self) -> Result<(), ChannelError> {
        let tags = self.tag_names(&BTreeSet::new()).await?;
        self.page(&mut Listing::default(), &tags).await.map(drop)
    }

    /// The tags, without the excluded ones and those whose name or group is in `own`.
    pub async fn tag_names(&self, own: &BTreeSet<String>) -> Result<TagNames, ChannelError> {
        let is_excluded = |name: &String| own.contains(name) || self.excluded.contains(name);
        let mut names = TagNames::default();
        for [id, group, name] in self.protocol.tags(&self.api).await? {
            if is_excluded(&group) || is_excluded(&name) {
                names.excluded.insert(id);
                continue;
            }
            let plain = name.replace(',', "，");
            let grouped = format!("{}/{plain}", group.replace(',', "，"));
            names.imported.insert(id, TagName { plain, grouped });
        }
        Ok(names)
    }

    /// The next page, which may be empty although more follow.
    pub async fn page(
        &self,
        listing: &mut Listing,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError> {
        self.protocol.page(&self.api, listing, tags).await
    }

    /// The current records of one person; none if the person is no contact.
    pub async fn records(
        &self,
        id: &str,
        tags: &TagNames,
    ) -> Result<Vec<ContactRecord>, ChannelError> {
        self.protocol.records(&self.api, id, tags).await
    }

    /// The `id` and `staff` of each customer whose staff member has resigned, and who waits for a
    /// successor. No other call returns these pairs.
    pub async fn unassigned(&self) -> Result<Vec<ContactRecord>, ChannelError> {
        self.protocol.unassigned(&self.api).await
    }

    /// Whether the settings have the token and the key of callbacks.
    pub fn has_callbacks(&self) -> bool {
        self.envelope.is_some()
    }

    /// Verifies and decodes a request from the service. A bad signature is `Invalid`.
    pub fn callback(
        &self,
        request: &Callback,
    ) -> Result<(CallbackReply, Option<ContactNotice>), ChannelError> {
        let envelope = Envelope::required(self.envelope.as_ref())?;
        let reply = self.protocol.acknowledge(envelope, request)?;
        if request.method == "GET" {
            return Ok((reply, None));
        }
        Ok((reply, self.protocol.notice(&envelope.event(request)?)))
    }

    /// Sends a verified event unchanged to `forward_url`, if that is set, and returns the response.
    pub async fn forward(&self, request: &Callback) -> Result<Option<String>, ChannelError> {
        let Some(http) = self.forward.as_ref().filter(|_| request.method != "GET") else {
            return Ok(None);
        };
        let query = Vec::from_iter(form_urlencoded::parse(request.query.as_bytes()).into_owned());
        let copy = http.post("").query(&query).header(CONTENT_TYPE, "text/xml");
        let reply = http
            .call(copy.timeout(RESPONSE_TIMEOUT).body(request.body.clone()))
            .await?;
        reply.check_status()?;
        Ok(Some(String::from_utf8_lossy(&reply.body).into_owned()))
    }
}

/// A string or number of a reply, or the empty string.
pub(crate) fn text(value: &Value) -> String {
    scalar(value).unwrap_or_default().trim().to_owned()
}

/// Converts seconds since 1970 to microseconds.
pub(crate) fn time(seconds: &str) -> Option<i64> {
    check_timestamp(
        seconds
            .parse::<i64>()
            .ok()?
            .checked_mul(MICROS_PER_SECOND)?,
    )
    .ok()
}

/// A path with an encoded query.
pub(crate) fn with_query(path: &str, query: &[(&str, &str)]) -> String {
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(query)
        .finish();
    format!("{path}?{query}")
}
