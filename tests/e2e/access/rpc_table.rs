//! What every public RPC requires, and requests for those that read. The descriptors decide which
//! RPCs exist, and the tests fail for one that is missing here.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use prost::Message;
use prost_types::FileDescriptorSet;
use serde_json::Value;
use tagma_proto::DESCRIPTORS;

/// Services that only nodes may call.
pub(super) const INTERNAL: [&str; 4] = [
    "RaftService",
    "JournalService",
    "RegistryService",
    "ShardService",
];

/// `SERVICE | permissions | RPCs that read shared data | other RPCs`. The permissions are those
/// that a request without fields needs, and `/` separates alternatives.
const TABLE: &str = "
Access | | ListTokens | CreateToken RevokeToken
Access | manage_access | ListUsers | CreateUser UpdateUser DeleteUser
Affinity | count | Affinity |
Audit | audit | ListAuditRecords VerifyAuditLog |
Auth | | WhoAmI | Login Logout ChangePassword
Backup | backup | | BeginBackup ExtendBackup ReadObject EndBackup
Backup | backup manage_policy | | AcceptRestoreRisk PromoteCluster
BusinessEvent | browse | ListBusinessEvents ProposeConversions ReviewLoad |
BusinessEvent | browse count | PreviewBusinessEvent ProposeBusinessEvent |
Callback | | | Receive GetUnsubscription Unsubscribe
Campaign | deliver | ListCampaigns GetCampaign | SaveCampaign ControlCampaign
Campaign | deliver lookup | TestCampaign |
Catalog | browse | ListTables ListIdentifierTypes ListSegments | Apply
Catalog | browse count | DescribeTable CountRows Plan |
Catalog | load | | AddColumns WidenColumn
Catalog | define load | | DeleteTable
Channel | browse | ListChannelKinds ListChannels |
Channel | manage_channels | | SaveChannel TestChannel
Channel | browse lookup | ListPersonConsent |
Channel | deliver | GetConsent | SetConsent
Channel | deliver lookup | ListInbox |
Cluster | | Status |
Cluster | operate | | AddCoordinator RemoveCoordinator DrainWorker RemoveWorker
Cluster | operate | | SetReplication SetTimezone SkipEntry Scale FinalizeUpgrade
Integrity | operate backup | | VerifyObjects RestoreObject RepairObject
Connector | load | ListConnectors | ControlConnector
Connector | manage_connectors | | SaveConnector TestConnector SampleDatabase
Connector | manage_connectors | | ProposeConnectorMapping
Connector | manage_connectors reveal | | ListConnectorRequests
Coupon | deliver | ListCouponPools | CreateCouponPool AddCoupons SetCouponExpiry ReleaseCoupons
Coupon | deliver | | SetCouponValue
Coupon | deliver | | DeleteCouponPool
Coupon | deliver lookup list_members | ListCouponHolders |
DeadLetter | load reveal | ListDeadLetters | ReplayDeadLetters
Delivery | deliver | ListDeliveries GetDelivery | CreateDelivery ControlDelivery
Delivery | deliver count | PlanDelivery GetReport GetProgramReport | SetReportGoal
Delivery | manage_policy | | SetControlGroup
Delivery | deliver lookup | PreviewMessage | SendTest
Launch | count | CheckLaunch |
Launch | deliver lookup | ExplainCampaign |
DeliveryPolicy | browse | GetDeliveryPolicy |
DeliveryPolicy | browse | ListConsentColumns |
DeliveryPolicy | browse define_tags | | SetConsentColumn
DeliveryPolicy | load | | RecordHeldRefusals
DeliveryPolicy | manage_policy | | SetDeliveryPolicy
Document | browse | GetDocuments |
Document | browse count | PreviewTag |
Document | | | DeleteDocument
Event | collect | | Collect
EventAnalysis | count | AnalyzeEvents |
Export | list_members | ExportMembers |
Export | sql | ExportQuery |
History | count | Trend Transitions Paths |
History | define | | RecordTrends
Identity | lookup | Resolve FindPeople Explain |
Identity | edit_identity | ListQuarantined | Merge Unmerge Lift Unbind Release Reresolve
Identity | edit_identity | ListShared | RepairSeparations
Ingest | load | ListLoads ListProducers | OpenLoad CloseLoad OpenProducer Write Stream
Ingest | load | | AwaitMerges UndoLoad ReplaceTable CoverLoads
Insight | count | Distribution Tgi Compare Funnel Retention SuggestValues |
Link | | | ResolveLink RecordClick
List | browse | ListLists |
List | define_segments | | WriteList DeleteList
List | define_segments count | | FreezeSegment
Lookalike | count | Lookalike |
Lookalike | define_segments count | | SaveLookalike
ManualTag | browse | ListManualTags |
ManualTag | browse set_tags | | SetManualValue
Model | count | GetModel ReviewPredictions |
Model | lookup | ExplainScore |
Reply | deliver lookup | ListReplies | DecideReply
Reply | deliver | | RecordReply
Message | deliver | ListSavedMessages | SaveMessage
Purpose | count | ListPurposes |
Purpose | lookup | GetRefusals |
Purpose | deliver lookup | | SetRefusals
Purpose | privacy | | SetPurposeSegment
Partner | count | ListPartners AnalyzePartner |
Partner | define_segments count | | ImportPartner DeletePartner
Policy | browse | GetPolicy ListDeprecatedTags ListChanges | SaveChange ControlChange
Privacy | privacy | PreviewErasure ListErasures | Erase GetErasure Purge Unblock
Privacy | privacy | ListDeletionRequests | DismissDeletionRequest
Privacy | privacy reveal | ExportPerson |
Profile | lookup | Profile Lookup Timeline SummarizePerson GetNames |
Profile | lookup list_members | SearchPeople |
Profile | browse | ListTemplates |
Project | browse | GetProject |
Quality | browse | ListQuality |
Quality | load | | SettleProblem CompareFiles ComputeRowKeys CheckRows GetLoadEffect
Query | operate | ListQueries | CancelQuery
Retention | browse | GetRetention ListTrash |
Retention | define load | | RestoreTable PurgeTrash
Retention | privacy | | SetRetention
ScheduledExport | export define | ListScheduledExports | ControlScheduledExport
Segment | count | Count CountMany Diff |
Segment | list_members | Members |
Segment | export | Watch |
Segment | lookup | Contains ContainsMany |
Segment | browse | Explain Parse Print |
Sidebar | | | GetSidebar LoginWithWecom
Sidebar | manage_access | | SaveSidebar
Sidebar | lookup | | SignSidebarPage
Slot | decide | Decide | RecordSlotEvents
Slot | browse | ListSlots |
Slot | browse count | PreviewSlot |
Slot | lookup | ExplainSlots |
Slot | deliver | GetSlotReport | SaveSlot
Sql | sql | Query Describe GetAccessRevision |
Tag | | AwaitRefresh |
Tag | browse | List Show ListRuns |
Tag | define_tags | | Run CancelRun Rollback Delete
TagHealth | browse count | ListHealth |
TagHealth | browse | GetLineage ExportLineage |
TagHealth | define | | CheckHealth
Task | tasks | ListTasks | CompleteTask RevealTaskPhone
Upload | browse load/upload/define_segments | | CreateUpload
Upload | browse | | PutUploadPart PreviewUpload ProposeImport GetUpload DeleteUpload
Upload | browse load/upload | | LoadUpload CancelUpload
Upload | define_segments | | WriteListFromUpload
";

/// A public RPC.
#[derive(Debug, Clone)]
pub(super) struct Rpc {
    /// `/package.Service/Method`.
    pub(super) path: String,
    pub(super) is_read: bool,
    permissions: &'static str,
}

impl Rpc {
    pub(super) fn is_allowed_with(&self, granted: &[&str]) -> bool {
        let mut needed = self.permissions.split_whitespace();
        needed.all(|any| any.split('/').any(|one| granted.contains(&one)))
    }
}

/// The paths of all RPCs of the descriptors.
pub(super) fn declared_paths() -> Result<Vec<String>> {
    let mut paths = Vec::new();
    for file in FileDescriptorSet::decode(DESCRIPTORS)?.file {
        for service in &file.service {
            let path = |method| format!("/{}.{}/{method}", file.package(), service.name());
            paths.extend(service.method.iter().map(|method| path(method.name())));
        }
    }
    Ok(paths)
}

/// Every public RPC, by a name such as `Segment/Count`.
pub(super) fn public_rpcs() -> Result<BTreeMap<String, Rpc>> {
    let mut listed = BTreeMap::new();
    for line in TABLE.trim().lines() {
        let parts = Vec::from_iter(line.split('|').map(str::trim));
        for (methods, is_read) in [(parts[2], true), (parts[3], false)] {
            for method in methods.split_whitespace() {
                listed.insert(format!("{}/{method}", parts[0]), (parts[1], is_read));
            }
        }
    }
    let mut rpcs = BTreeMap::new();
    for path in declared_paths()? {
        let name = path.rsplit('.').next().context("a path")?;
        if INTERNAL.iter().any(|service| name.starts_with(service)) {
            continue;
        }
        let name = name.replace("Service/", "/");
        let known = listed.remove(&name);
        let (permissions, is_read) = known.with_context(|| format!("add {name} to the table"))?;
        let rpc = Rpc {
            path,
            is_read,
            permissions,
        };
        rpcs.insert(name, rpc);
    }
    ensure!(listed.is_empty(), "these RPCs do not exist: {listed:?}");
    Ok(rpcs)
}

/// One request on each line, for the data of `marked`. `ANY` stands for a low and a high level.
const READS: &str = include_str!("read_requests.txt");

/// Requests for every RPC that reads, by its name. `delivery` is the ID of one.
pub(super) fn read_requests(delivery: &str) -> Result<Vec<(String, Value)>> {
    let mut requests = Vec::new();
    for line in READS.trim().lines() {
        let (name, json) = line.split_once(' ').context("no request")?;
        for level in ["1", "3"]
            .iter()
            .take(1 + usize::from(json.contains("ANY")))
        {
            let json = json.replace("ANY", level).replace("DELIVERY", delivery);
            requests.push((name.to_owned(), serde_json::from_str(&json)?));
        }
    }
    for (name, rpc) in public_rpcs()? {
        let has_request = requests.iter().any(|(known, _)| *known == name);
        ensure!(has_request == rpc.is_read, "add a request for {name}");
    }
    Ok(requests)
}
