//! The readable form of an export: one HTML page without scripts or outside resources.

use serde_json::{Map, Value};
use tagma_core::time::print_timestamp;

use super::{ExportFormat, PersonData, TableRows};

const STYLE: &str = "body{font:15px/1.5 system-ui,sans-serif;margin:2rem;color:#1a1a1a}\
    table{border-collapse:collapse}th{background:#f2f2f2}\
    th,td{border:1px solid #ccc;padding:.25rem .6rem;text-align:left;vertical-align:top;\
    white-space:pre-wrap}";

/// The key and the English and Chinese titles of each section, in order.
const SECTIONS: [(&str, &str, &str); 16] = [
    ("identifiers", "How we identify you", "身份标识"),
    ("tags", "Tags that describe you", "标签"),
    ("segments", "Audiences that include you", "所属人群"),
    ("lists", "Lists that include you", "所属名单"),
    ("purposes", "Uses of your data", "数据用途"),
    ("consent", "Consent to messages", "触达授权"),
    (
        "consent_history",
        "Your refusals and agreements",
        "退订与授权记录",
    ),
    ("messages", "Messages", "消息记录"),
    ("replies", "Your replies", "你的回复"),
    ("coupons", "Coupon codes sent to you", "已发放的优惠券"),
    (
        "campaign_events",
        "Details of events that campaigns keep",
        "营销活动保留的事件属性",
    ),
    ("links", "Values in links sent to you", "已发送链接中的参数"),
    ("tasks", "Staff tasks about you", "员工跟进任务"),
    (
        "channels",
        "Channels that received your data",
        "数据接收渠道",
    ),
    (
        "exports",
        "Regular exports that may have included your data",
        "可能包含你的数据的定时导出",
    ),
    (
        "dead_letters",
        "Records that were not imported",
        "未能导入的记录",
    ),
];

/// The keys of the sections' objects and their Chinese headings, in the order of columns. Other
/// keys follow these.
const COLUMNS: [(&str, &str); 37] = [
    ("time", "时间"),
    ("pool", "券池"),
    ("code", "券码"),
    ("type", "类型"),
    ("label", "名称"),
    ("name", "标识"),
    ("purpose", "用途"),
    ("refused", "已拒绝"),
    ("table", "数据表"),
    ("channel", "渠道"),
    ("kind", "类型"),
    ("campaign", "营销活动"),
    ("delivery", "触达任务"),
    ("set", "同步人群"),
    ("synced_tags", "同步的标签"),
    ("variant", "版本"),
    ("value", "值"),
    ("value_label", "含义"),
    ("description", "说明"),
    ("status", "状态"),
    ("suppressed", "已停发"),
    ("suppression", "停发原因"),
    ("outcome", "结果"),
    ("reason", "原因"),
    ("title", "标题"),
    ("text", "内容"),
    ("note", "备注"),
    ("row", "原始记录"),
    ("source", "来源"),
    ("third_party", "第三方"),
    ("simulated", "模拟发送"),
    ("last_message", "最近消息时间"),
    ("created", "创建时间"),
    ("completed", "完成时间"),
    ("first_seen", "首次出现时间"),
    ("computed", "计算时间"),
    ("received", "接收时间"),
];

/// The page. `sections` has arrays of flat objects.
pub(super) fn page(
    person: &PersonData,
    sections: &Map<String, Value>,
    format: ExportFormat,
) -> String {
    let text = |english, chinese| if format.is_chinese { chinese } else { english };
    let title = text("Your personal data", "个人信息副本");
    let mut page = format!(
        "<!doctype html>\n<html lang=\"{}\">\n<meta charset=\"utf-8\">\n<title>{title}</title>\n\
         <style>{STYLE}</style>\n<h1>{title}</h1>\n<p>OneID {} · {} {}</p>\n",
        text("en", "zh-CN"),
        person.oneid,
        text("exported at", "导出时间"),
        print_timestamp(person.exported),
    );
    let none = format!("<p>{}</p>\n", text("None.", "无。"));
    for (key, english, chinese) in SECTIONS {
        page += &format!("<h2>{}</h2>\n", text(english, chinese));
        match sections.get(key).and_then(Value::as_array) {
            Some(objects) if !objects.is_empty() => section(&mut page, objects, format),
            _ => page += &none,
        }
    }
    page += &format!("<h2>{}</h2>\n", text("Records", "明细记录"));
    if person.tables.is_empty() {
        page += &none;
    }
    for table in &person.tables {
        table_rows(&mut page, table, format);
    }
    page + "</html>\n"
}

fn section(page: &mut String, objects: &[Value], format: ExportFormat) {
    let mut keys: Vec<&str> = Vec::new();
    for (key, value) in objects.iter().filter_map(Value::as_object).flatten() {
        if !value.is_null() && !keys.contains(&key.as_str()) {
            keys.push(key);
        }
    }
    let position = |key: &str| COLUMNS.iter().position(|(known, _)| *known == key);
    keys.sort_by_key(|key| position(key).unwrap_or(COLUMNS.len()));
    let heading = |key: &&str| match position(key).filter(|_| format.is_chinese) {
        Some(position) => COLUMNS[position].1.to_owned(),
        None => key.replace('_', " "),
    };
    let cell = |value: &Value| match (value, format.is_chinese) {
        (Value::Null, _) => String::new(),
        (Value::String(text), _) => text.clone(),
        (Value::Bool(is), false) => (if *is { "yes" } else { "no" }).to_owned(),
        (Value::Bool(is), true) => (if *is { "是" } else { "否" }).to_owned(),
        (other, _) => other.to_string(),
    };
    let cells = |object: &Value| keys.iter().map(|key| cell(&object[*key])).collect();
    let headings = keys.iter().map(heading).collect();
    table(page, headings, &mut objects.iter().map(cells));
}

fn table_rows(page: &mut String, rows: &TableRows, format: ExportFormat) {
    let schema = &rows.table;
    let title = format.label(&schema.labels.display);
    *page += &format!(
        "<h3>{}</h3>\n",
        escape(title.unwrap_or(schema.name.as_str()))
    );
    let headings = schema.columns.iter().map(|column| {
        let label = schema.labels.columns.get(&column.name);
        let label = label.and_then(|display| format.label(display));
        let label = label.or(schema.display_names.get(&column.name).map(String::as_str));
        label.unwrap_or(column.name.as_str()).to_owned()
    });
    let cells = |row: &Vec<(String, String)>| {
        let cells = schema.columns.iter().map(|column| {
            let value = row.iter().find(|(name, _)| name == column.name.as_str());
            value.map(|(_, value)| value.clone()).unwrap_or_default()
        });
        cells.collect()
    };
    table(page, headings.collect(), &mut rows.rows.iter().map(cells));
}

fn table(page: &mut String, headings: Vec<String>, rows: &mut dyn Iterator<Item = Vec<String>>) {
    *page += "<table>\n";
    let rows = rows.map(|cells| ("td", cells));
    for (element, cells) in [("th", headings)].into_iter().chain(rows) {
        *page += "<tr>";
        for cell in cells {
            *page += &format!("<{element}>{}</{element}>", escape(&cell));
        }
        *page += "</tr>\n";
    }
    *page += "</table>\n";
}

/// Text for the content of an element.
fn escape(text: &str) -> String {
    let text = text.replace('&', "&amp;");
    text.replace('<', "&lt;").replace('>', "&gt;")
}
