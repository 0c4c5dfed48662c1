//! What an upload says about its columns, and the tags that it makes of them.

use anyhow::{Context, Result};
use serde_json::json;
use tagma_proto::pb::ingest::v1::UploadTarget;
use tagma_tests::harness::Server;

use super::api::{Files, new_table, rejection, table};

const MEMBERS: &str = "手机号,等级,地址\n13800000001,金卡,甲路\n13800000002,金卡,\n\
                       13800000003,银卡,乙路\n";
const LINES: &str = "订单号,手机号,商品名称\nA1,13800000001,口红\nA1,13800000001,面霜\n\
                     A2,13800000002,口红\n";

#[tokio::test(flavor = "multi_thread")]
async fn columns_become_computed_tags_and_a_wrong_key_is_reported() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let files = Files::new(client.endpoint(), None)?;
    let id = files.stage("members.csv", MEMBERS.as_bytes()).await?;
    let columns = files.preview(&id, None, None).await?.columns;
    let counts = columns.iter().map(|c| (c.value_count, c.distinct_count));
    assert_eq!(Vec::from_iter(counts), [(3, 3), (3, 2), (2, 2)]);
    let members = UploadTarget {
        kind: "attributes".to_owned(),
        sensitivity: [("地址".to_owned(), "sensitive".to_owned())].into(),
        ..new_table("members", "手机号")
    };
    let tag = |name: &str| json!({"tag": name, "source": format!("members.{name}")}).to_string();
    let no_tag = files.start_with_tags(&id, members.clone(), vec!["[]".to_owned()]);
    assert!(rejection(no_tag.await).1.contains("document 1 of `tags`"));

    let tags = vec![tag("等级"), tag("城市")];
    files.start_with_tags(&id, members, tags).await?;
    let report = files.ended(&id).await?.report.context("no report")?;
    assert_eq!((report.rows, report.tags.len()), (3, 0), "all or none");
    let failure = report.tags_failure.context("no failure")?.message;
    assert!(failure.contains("城市"), "{failure}");

    let tags = vec![tag("等级"), tag("地址")];
    files.start_with_tags(&id, table("members"), tags).await?;
    let report = files.ended(&id).await?.report.context("no report")?;
    assert_eq!(report.tags, ["等级", "地址"], "{report:?}");
    assert_eq!(client.count_at("等级 = '金卡'", report.tags_log_index)?, 2);
    let shown = client.ask(&["table", "show", "members"])?.to_string();
    assert!(shown.contains(r#""sensitivity":"sensitive""#), "{shown}");

    let id = files.stage("lines.csv", LINES.as_bytes()).await?;
    for (key, replaced) in [(&["订单号"][..], 1), (&["订单号", "商品名称"], 0)] {
        let lines = UploadTarget {
            kind: "keyed".to_owned(),
            key: key.iter().map(ToString::to_string).collect(),
            ..new_table("lines", "手机号")
        };
        let preview = files.preview(&id, None, Some(lines)).await?;
        assert_eq!(preview.proposed_key, ["订单号", "商品名称"]);
        assert_eq!(preview.replaced_count, replaced, "{key:?}");
    }
    Ok(())
}
