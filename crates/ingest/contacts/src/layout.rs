//! The tables and business events of each kind of connector.

use serde_json::{Value, json};
use tagma_channels::contact_source::ContactRecord;
use tagma_client::Failure;
use tagma_core::{
    message,
    schema::{Name, TableKind, TableSchema},
};

/// A text column: its name, its Chinese and English display names, and its field.
pub(crate) type TextColumn = ([&'static str; 3], fn(&mut ContactRecord) -> &mut String);

const EXTERNAL_USERID: TextColumn = (["external_userid", "企微客户 ID", "WeCom ID"], |row| {
    &mut row.id
});
const OPENID: TextColumn = (["openid", "OpenID", "OpenID"], |row| &mut row.id);
const UNIONID: TextColumn = (["unionid", "UnionID", "UnionID"], |row| &mut row.unionid);
const STAFF: TextColumn = (["staff", "员工", "Staff"], |row| &mut row.staff);
const CODE: TextColumn = (["channel_code", "渠道码", "Channel code"], |row| {
    &mut row.channel_code
});
const ADD_WAY: TextColumn = (["add_way", "添加方式", "Way of adding"], |row| {
    &mut row.add_way
});
const TAGS: TextColumn = (["tags", "标签", "Tags"], |row| &mut row.tags);
const NAME: TextColumn = (["name", "昵称", "Nickname"], |row| &mut row.name);
const REMARK: TextColumn = (["remark", "备注", "Remark"], |row| &mut row.remark);
const NOTES: TextColumn = (["description", "描述", "Description"], |row| {
    &mut row.description
});

pub(crate) const GROUPED_TAGS: TextColumn = (
    ["grouped_tags", "标签（含分组）", "Tags with groups"],
    |row| &mut row.grouped_tags,
);
const MOBILE: TextColumn = (["mobile", "备注手机号", "Noted mobile"], |row| {
    &mut row.mobile
});
const OTHER_MOBILES: TextColumn = (
    ["other_mobiles", "其他备注手机号", "Other noted mobiles"],
    |row| &mut row.other_mobiles,
);

/// The columns that a table of version 0.4 lacks. They are filled if the table has them.
pub(crate) const OPTIONAL_COLUMNS: [TextColumn; 3] = [GROUPED_TAGS, MOBILE, OTHER_MOBILES];

pub(crate) fn is_optional(column: &str) -> bool {
    OPTIONAL_COLUMNS.iter().any(|one| one.0[0] == column)
}

/// What a kind of connector defines.
pub struct Layout {
    /// The identifier type of the first column.
    pub(crate) identifier: &'static str,
    key: &'static [&'static str],
    titles: [&'static str; 2],
    /// The first two are identifiers.
    pub(crate) columns: &'static [TextColumn],
    /// How many of the first `columns` an event has.
    pub(crate) event_columns: usize,
    /// Each event with its display names.
    events: [[&'static str; 3]; 4],
}

static WECOM: Layout = Layout {
    identifier: "external_userid",
    key: &["external_userid", "staff"],
    titles: ["企微客户", "WeCom contacts"],
    columns: &[
        EXTERNAL_USERID,
        UNIONID,
        STAFF,
        CODE,
        ADD_WAY,
        TAGS,
        NAME,
        REMARK,
        NOTES,
        GROUPED_TAGS,
        MOBILE,
        OTHER_MOBILES,
    ],
    event_columns: 4,
    events: [
        ["added", "企微加粉", "Added on WeCom"],
        ["removed", "企微好友解除", "Removed on WeCom"],
        ["transferred", "企微客户转接", "Transferred on WeCom"],
        ["left", "客户删除员工", "Left on WeCom"],
    ],
};

/// A person has another openid in a Mini Program, so the type is not `openid`.
static OFFICIAL_ACCOUNT: Layout = Layout {
    identifier: "oa_openid",
    key: &["openid"],
    titles: ["公众号粉丝", "Followers"],
    columns: &[OPENID, UNIONID, CODE, ADD_WAY, TAGS, REMARK],
    event_columns: 3,
    events: [
        ["added", "关注公众号", "Followed"],
        ["removed", "取消关注", "Unfollowed"],
        ["scanned", "扫描公众号二维码", "Scanned a QR code"],
        ["clicked", "点击公众号菜单", "Clicked a menu"],
    ],
};

/// The name of the table of events beside a table of contacts.
pub(crate) fn events_table(table: &Name) -> String {
    format!("{table}_events")
}

impl Layout {
    /// The layout of `wecom` or `official_account`.
    pub fn of(kind: &str) -> &'static Self {
        if kind == "wecom" {
            &WECOM
        } else {
            &OFFICIAL_ACCOUNT
        }
    }

    /// Checks that `existing`, if it is one of the tables of a connector to `table`, suits it.
    ///
    /// # Errors
    /// Invalid with the key and the columns that it needs.
    pub fn check(&self, table: &Name, existing: &TableSchema) -> Result<(), Failure> {
        let all = self.tables(table);
        let Some(wanted) = all
            .iter()
            .find(|one| one["table"] == existing.name.as_str())
        else {
            return Ok(());
        };
        let mut columns = wanted["columns"].as_object().into_iter().flatten();
        let has_columns = columns.all(|(name, kind)| {
            let own = existing.column(name).map(|own| own.column_type.to_string());
            own.as_deref() == kind.as_str() || is_optional(name)
        });
        let has_key = existing.kind == TableKind::Keyed && json!(existing.key) == wanted["key"];
        if has_columns && has_key && !existing.has_table_keys() {
            return Ok(());
        }
        Err(Failure::invalid(message!(
            "contact_table_differs",
            "table `{table}` exists with other columns or another key: give `table` a new name, \
             and the connector creates it",
            table = existing.name
        )))
    }

    /// The document of its identifier type, and of `unionid`.
    pub(crate) fn identifiers(&self) -> String {
        let unionid = tagma_load::events::UNIONID_TYPE;
        format!(
            "{unionid}---\nidentifier: {}\npriority: 4\n",
            self.identifier
        )
    }

    /// The documents of the table of events and of the table of contacts.
    pub(crate) fn tables(&self, table: &Name) -> [Value; 2] {
        let [zh, en] = self.titles;
        let mut events = json!({
            "table": events_table(table), "key": ["event_id"], "time": "ts",
            "display": {"zh": format!("{zh}动态"), "en": format!("{en}: events")},
            "columns": {"event_id": "text", "action": "text", "ts": "timestamp"},
        });
        let mut contacts = json!({
            "table": table, "key": self.key, "time": "added_at", "keep_ids": true,
            "display": {"zh": zh, "en": en},
            "columns": {"added_at": "timestamp"},
            "column_display": {"added_at": {"zh": "添加时间", "en": "Added at"}},
        });
        for (document, columns) in [
            (&mut events, self.properties()),
            (&mut contacts, self.columns),
        ] {
            document["kind"] = json!("keyed");
            document["key_scope"] = json!("person");
            document["identifiers"]["unionid"] = json!("unionid");
            document["identifiers"][self.identifier] = json!(self.key[0]);
            for &([name, zh, en], _) in columns {
                document["columns"][name] = json!("text");
                document["column_display"][name] = json!({"zh": zh, "en": en});
                if matches!(name, "name" | "remark" | "description") || name.contains("mobile") {
                    document["sensitivity"][name] = json!("sensitive");
                }
            }
        }
        [events, contacts]
    }

    fn properties(&self) -> &'static [TextColumn] {
        &self.columns[2..self.event_columns]
    }

    /// The name and the document of each business event.
    pub(crate) fn business_events(&self, table: &Name) -> [(String, Value); 4] {
        let properties = self.properties().iter().map(|column| column.0[0]);
        let properties = Value::from_iter(properties.map(|name| (name, name)));
        self.events.map(|[action, zh, en]| {
            let name = format!("{table}_{action}");
            let source = json!({
                "table": events_table(table), "where": format!("action = '{action}'"),
                "properties": properties,
            });
            let document = json!({
                "business_event": name, "display": {"zh": zh, "en": en}, "sources": [source],
            });
            (name, document)
        })
    }
}
