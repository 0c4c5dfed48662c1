//! Who may call each RPC, and how the audit log records it. An RPC without a rule is rejected.

use std::{collections::HashMap, sync::LazyLock};

use tagma_audit::Category;
use tagma_core::access::Permission::{
    self, Audit, Backup, Browse, Count, Define, DefineSegments, DefineTags, Deliver, EditIdentity,
    Export, ListMembers, Load, Lookup, ManageAccess, ManageChannels, Operate, Reveal, Sql, Tasks,
};

use self::Requirement::{Anyone, Needs, Nodes};

/// What a caller needs for an RPC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Requirement {
    /// Nothing: the RPC issues credentials, or its request carries a signature or token.
    Anyone,
    /// Valid credentials and all of these permissions. The use case may require more, depending on
    /// the request.
    Needs(&'static [Permission]),
    /// A node certificate: the RPC is served only on the internal port, beside the guard.
    Nodes,
}

/// The rule of one RPC.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rule {
    /// `/package.Service/Method`.
    path: &'static str,
    pub(super) requirement: Requirement,
    /// `None`: only denials are recorded.
    pub(super) audit: Option<Category>,
}

impl Rule {
    /// The rule for a request path.
    pub(super) fn of(path: &str) -> Option<Self> {
        static BY_PATH: LazyLock<HashMap<&str, Rule>> =
            LazyLock::new(|| RULES.iter().map(|rule| (rule.path, *rule)).collect());
        BY_PATH.get(path).copied()
    }

    /// `Service/Method`.
    pub(super) fn action(&self) -> &'static str {
        self.path.rsplit('.').next().unwrap_or(self.path)
    }
}

macro_rules! rules {
    ($($service:literal { $($($method:ident)+ => $requirement:expr, $audit:expr;)+ })+) => {
        &[$($($(Rule {
            path: concat!("/", $service, "/", stringify!($method)),
            requirement: $requirement,
            audit: $audit,
        },)+)+)+]
    };
}

const RULES: &[Rule] = rules! {
    "tagma.segment.v1.SegmentService" {
        Count CountMany Diff => Needs(&[Count]), None;
        Members => Needs(&[ListMembers]), Some(Category::Export);
        Watch => Needs(&[Export]), Some(Category::Export);
        Contains ContainsMany => Needs(&[Lookup]), Some(Category::View);
        Explain => Needs(&[Browse]), Some(Category::View);
        Parse Print => Needs(&[Browse]), None;
    }
    "tagma.segment.v1.ListService" {
        ListLists => Needs(&[Browse]), None;
        WriteList DeleteList => Needs(&[DefineSegments]), Some(Category::Change);
        FreezeSegment => Needs(&[DefineSegments, Count]), Some(Category::Change);
    }
    "tagma.insight.v1.InsightService" {
        Distribution Tgi Compare Funnel Retention => Needs(&[Count]), Some(Category::View);
        SuggestValues => Needs(&[Count]), Some(Category::View);
    }
    "tagma.insight.v1.HistoryService" {
        Trend Transitions Paths => Needs(&[Count]), Some(Category::View);
        RecordTrends => Needs(&[Define]), Some(Category::Change);
    }
    "tagma.insight.v1.EventAnalysisService" {
        AnalyzeEvents => Needs(&[Count]), Some(Category::View);
    }
    "tagma.insight.v1.AffinityService" {
        Affinity => Needs(&[Count]), Some(Category::View);
    }
    "tagma.privacy.v1.RetentionService" {
        GetRetention => Needs(&[Browse]), None;
        SetRetention => Needs(&[Permission::Privacy]), Some(Category::Change);
    }
    "tagma.catalog.v1.ProjectService" {
        GetProject => Needs(&[Browse]), None;
    }
    "tagma.insight.v1.LookalikeService" {
        Lookalike => Needs(&[Count]), Some(Category::View);
        SaveLookalike => Needs(&[DefineSegments, Count]), Some(Category::Change);
    }
    "tagma.insight.v1.PartnerService" {
        ListPartners => Needs(&[Count]), None;
        AnalyzePartner => Needs(&[Count]), Some(Category::View);
        ImportPartner DeletePartner => Needs(&[DefineSegments, Count]), Some(Category::Change);
    }
    "tagma.privacy.v1.PrivacyService" {
        ListErasures GetErasure => Needs(&[Permission::Privacy]), None;
        PreviewErasure => Needs(&[Permission::Privacy]), Some(Category::View);
        Erase Purge Unblock => Needs(&[Permission::Privacy]), Some(Category::Change);
        ExportPerson => Needs(&[Permission::Privacy, Reveal]), Some(Category::Export);
    }
    "tagma.privacy.v1.PurposeService" {
        ListPurposes => Needs(&[Count]), None;
        GetRefusals => Needs(&[Lookup]), Some(Category::View);
        SetRefusals => Needs(&[Deliver, Lookup]), Some(Category::Change);
        SetPurposeSegment => Needs(&[Permission::Privacy]), Some(Category::Change);
    }
    "tagma.sql.v1.SqlService" {
        Describe => Needs(&[Sql]), None;
        Query => Needs(&[Sql]), Some(Category::Export);
    }
    "arrow.flight.protocol.FlightService" {
        Handshake => Anyone, Some(Category::Login);
        DoGet => Needs(&[Sql]), Some(Category::Export);
        ListFlights GetFlightInfo PollFlightInfo GetSchema DoPut DoExchange DoAction ListActions
            => Needs(&[Sql]), None;
    }
    "tagma.identity.v1.IdentityService" {
        Resolve FindPeople Explain => Needs(&[Lookup]), Some(Category::View);
        ListQuarantined => Needs(&[EditIdentity]), Some(Category::View);
        Merge Unmerge Lift Unbind Release Reresolve => Needs(&[EditIdentity]),
            Some(Category::Change);
    }
    "tagma.profile.v1.ProfileService" {
        Profile Lookup Timeline SearchPeople GetNames => Needs(&[Lookup]), Some(Category::View);
        ListTemplates => Needs(&[Browse]), None;
        DeleteTemplate => Needs(&[Define]), Some(Category::Change);
    }
    "tagma.ingest.v1.IngestService" {
        OpenLoad CloseLoad OpenProducer Write Stream UndoLoad ReplaceTable => Needs(&[Load]),
            Some(Category::Change);
        AwaitMerges ListLoads ListProducers => Needs(&[Load]), None;
    }
    "tagma.ingest.v1.EventService" {
        Collect => Needs(&[Permission::Collect]), Some(Category::Change);
    }
    "tagma.ingest.v1.DeadLetterService" {
        ListDeadLetters => Needs(&[Load, Reveal]), Some(Category::Reveal);
        ReplayDeadLetters => Needs(&[Load, Reveal]), Some(Category::Change);
    }
    "tagma.ingest.v1.UploadService" {
        CreateUpload => Needs(&[Browse]), Some(Category::Change);
        PutUploadPart PreviewUpload GetUpload DeleteUpload => Needs(&[Browse]), None;
        LoadUpload CancelUpload => Needs(&[Load]), Some(Category::Change);
        WriteListFromUpload => Needs(&[DefineSegments]), Some(Category::Change);
    }
    "tagma.ingest.v1.ConnectorService" {
        ListConnectors => Needs(&[Load]), None;
        ControlConnector => Needs(&[Load]), Some(Category::Change);
        SaveConnector DeleteConnector => Needs(&[Permission::ManageConnectors]),
            Some(Category::Change);
    }
    "tagma.tag.v1.ManualTagService" {
        ListManualTags => Needs(&[Browse]), Some(Category::View);
        SetManualValue => Needs(&[Browse, Permission::SetTags]), Some(Category::Change);
    }
    "tagma.export.v1.ScheduledExportService" {
        ListScheduledExports => Needs(&[Export, Define]), None;
        ControlScheduledExport => Needs(&[Export, Define]), Some(Category::Change);
        DeleteScheduledExport => Needs(&[ManageChannels]), Some(Category::Change);
    }
    "tagma.export.v1.ExportService" {
        ExportMembers => Needs(&[ListMembers]), Some(Category::Export);
        ExportQuery => Needs(&[Sql]), Some(Category::Export);
    }
    "tagma.ingest.v1.QualityService" {
        ListQuality => Needs(&[Browse]), None;
    }
    "tagma.catalog.v1.PolicyService" {
        GetPolicy ListDeprecatedTags => Needs(&[Browse]), None;
        ListChanges => Needs(&[Browse]), Some(Category::View);
        SaveChange ControlChange => Needs(&[Browse]), Some(Category::Change);
    }
    "tagma.catalog.v1.CatalogService" {
        ListTables ListIdentifierTypes ListSegments => Needs(&[Browse]), None;
        DescribeTable => Needs(&[Browse, Count]), Some(Category::View);
        Plan => Needs(&[Browse, Count]), Some(Category::View);
        Apply => Needs(&[Browse]), Some(Category::Change);
        AddColumns => Needs(&[Load]), Some(Category::Change);
        DeleteTable => Needs(&[Define, Load]), Some(Category::Change);
        DeleteSegment => Needs(&[DefineSegments]), Some(Category::Change);
    }
    "tagma.catalog.v1.DocumentService" {
        GetDocuments => Needs(&[Browse]), None;
        PreviewTag => Needs(&[Browse, Count]), Some(Category::View);
        DeleteView => Needs(&[DefineSegments]), Some(Category::Change);
    }
    "tagma.tag.v1.TagHealthService" {
        ListHealth => Needs(&[Browse, Count]), None;
        CheckHealth => Needs(&[Define]), Some(Category::Change);
        GetLineage ExportLineage => Needs(&[Browse]), Some(Category::View);
    }
    "tagma.tag.v1.ModelService" {
        GetModel ReviewPredictions => Needs(&[Count]), Some(Category::View);
        ExplainScore => Needs(&[Lookup]), Some(Category::View);
    }
    "tagma.tag.v1.TagService" {
        List Show ListRuns => Needs(&[Browse]), None;
        Run CancelRun Rollback Delete => Needs(&[DefineTags]), Some(Category::Change);
    }
    "tagma.delivery.v1.ChannelService" {
        ListChannelKinds ListChannels => Needs(&[Browse]), None;
        SaveChannel DeleteChannel => Needs(&[ManageChannels]), Some(Category::Change);
        TestChannel => Needs(&[ManageChannels]), Some(Category::View);
        ListContacts => Needs(&[ManageChannels, Reveal]), Some(Category::Reveal);
        SetConsent => Needs(&[Deliver]), Some(Category::Change);
        GetConsent => Needs(&[Deliver]), Some(Category::View);
        ListInbox => Needs(&[Deliver, Lookup]), Some(Category::View);
    }
    "tagma.delivery.v1.DeliveryService" {
        ListDeliveries GetDelivery => Needs(&[Deliver]), None;
        PlanDelivery GetReport => Needs(&[Deliver, Count]), Some(Category::View);
        PreviewMessage => Needs(&[Deliver, Lookup]), Some(Category::View);
        SendTest => Needs(&[Deliver, Lookup]), Some(Category::Export);
        CreateDelivery => Needs(&[Deliver]), Some(Category::Export);
        ControlDelivery => Needs(&[Deliver]), Some(Category::Change);
    }
    "tagma.delivery.v1.CampaignService" {
        ListCampaigns GetCampaign => Needs(&[Deliver]), None;
        TestCampaign => Needs(&[Deliver, Lookup]), Some(Category::View);
        SaveCampaign ControlCampaign DeleteCampaign => Needs(&[Deliver]), Some(Category::Change);
    }
    "tagma.delivery.v1.CouponService" {
        ListCouponPools => Needs(&[Deliver]), None;
        ListCouponHolders => Needs(&[Deliver, Lookup]), Some(Category::View);
        CreateCouponPool AddCoupons SetCouponExpiry ReleaseCoupons DeleteCouponPool
            => Needs(&[Deliver]), Some(Category::Change);
    }
    "tagma.delivery.v1.DeliveryPolicyService" {
        GetDeliveryPolicy => Needs(&[Browse]), None;
        SetDeliveryPolicy => Needs(&[Permission::ManagePolicy]), Some(Category::Change);
    }
    "tagma.delivery.v1.TaskService" {
        ListTasks => Needs(&[Tasks]), Some(Category::View);
        RevealTaskPhone => Needs(&[Tasks]), Some(Category::Reveal);
        CompleteTask => Needs(&[Tasks]), Some(Category::Change);
    }
    "tagma.delivery.v1.MessageService" {
        ListSavedMessages => Needs(&[Deliver]), None;
        SaveMessage DeleteSavedMessage => Needs(&[Deliver]), Some(Category::Change);
    }
    "tagma.delivery.v1.CallbackService" {
        Receive Unsubscribe => Anyone, None;
    }
    "tagma.delivery.v1.LinkService" {
        ResolveLink RecordClick => Anyone, None;
    }
    "tagma.cluster.v1.ClusterService" {
        Status => Needs(&[]), None;
        AddCoordinator RemoveCoordinator DrainWorker RemoveWorker SetReplication SkipEntry Scale
            SetTimezone
            => Needs(&[Operate]), Some(Category::Change);
    }
    "tagma.cluster.v1.BackupService" {
        BeginBackup EndBackup => Needs(&[Backup]), Some(Category::Change);
        ExtendBackup => Needs(&[Backup]), None;
        ReadObject => Needs(&[Backup]), Some(Category::Export);
    }
    "tagma.access.v1.AuthService" {
        Login => Anyone, Some(Category::Login);
        WhoAmI => Needs(&[]), None;
        Logout ChangePassword => Needs(&[]), Some(Category::Change);
    }
    "tagma.access.v1.AccessService" {
        ListTokens => Needs(&[]), None;
        CreateToken RevokeToken => Needs(&[]), Some(Category::Change);
        ListUsers => Needs(&[ManageAccess]), None;
        CreateUser UpdateUser DeleteUser => Needs(&[ManageAccess]), Some(Category::Change);
    }
    "tagma.access.v1.AuditService" {
        ListAuditRecords VerifyAuditLog => Needs(&[Audit]), Some(Category::View);
    }
    "grpc.reflection.v1.ServerReflection" {
        ServerReflectionInfo => Needs(&[]), None;
    }
    "grpc.reflection.v1alpha.ServerReflection" {
        ServerReflectionInfo => Needs(&[]), None;
    }
    "tagma.cluster.v1.RegistryService" {
        Register Heartbeat CommitManifest Join ReportTagUsage => Nodes, None;
    }
    "tagma.journal.v1.JournalService" {
        Tail => Nodes, None;
    }
    "tagma.raft.v1.RaftService" {
        Vote AppendEntries InstallSnapshot TransferLeader ReadIndex => Nodes, None;
    }
    "tagma.shard.v1.ShardService" {
        Count Tally Members Person People RecentRows Identifiers CollectRows FindUnsettled
            DeadLetters HoldPeople SqlPart ScanKeys ScanForModel PurgeShard RunTags => Nodes, None;
    }
};

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use prost::Message;
    use prost_types::FileDescriptorSet;

    use super::*;

    #[test]
    fn every_rpc_of_the_descriptors_has_exactly_one_rule() {
        let files = FileDescriptorSet::decode(tagma_proto::DESCRIPTORS).expect("descriptors");
        let mut declared = BTreeSet::new();
        for file in &files.file {
            for service in &file.service {
                let path = |method| format!("/{}.{}/{method}", file.package(), service.name());
                declared.extend(service.method.iter().map(|method| path(method.name())));
            }
        }
        let paths = RULES.iter().map(|rule| rule.path.to_owned());
        let mut ruled: Vec<String> = paths.filter(|path| path.starts_with("/tagma.")).collect();
        ruled.sort();
        assert_eq!(ruled, Vec::from_iter(declared));
    }

    #[test]
    fn only_logins_callbacks_and_links_need_no_credentials() {
        let open = RULES.iter().filter(|rule| rule.requirement == Anyone);
        let open: Vec<&str> = open.map(Rule::action).collect();
        let expected = [
            "FlightService/Handshake",
            "CallbackService/Receive",
            "CallbackService/Unsubscribe",
            "LinkService/ResolveLink",
            "LinkService/RecordClick",
            "AuthService/Login",
        ];
        assert_eq!(open, expected);
    }
}
