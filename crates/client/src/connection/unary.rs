//! The calls that have one response and are safe to retry.

use tagma_proto::pb::{
    catalog::v1::{self as catalog, catalog_service_client::CatalogServiceClient},
    cluster::v1::{self as cluster, cluster_service_client::ClusterServiceClient},
    identity::v1::{self as identity, identity_service_client::IdentityServiceClient},
    ingest::v1::{
        self as ingest, dead_letter_service_client::DeadLetterServiceClient,
        ingest_service_client::IngestServiceClient, quality_service_client::QualityServiceClient,
    },
    insight::v1::{
        self as insight, affinity_service_client::AffinityServiceClient,
        insight_service_client::InsightServiceClient,
    },
    profile::v1::{self as profile, profile_service_client::ProfileServiceClient},
    segment::v1::{
        self as segment, list_service_client::ListServiceClient,
        segment_service_client::SegmentServiceClient,
    },
    tag::v1::{self as tag, tag_service_client::TagServiceClient},
};

calls! {
    /// What documents would change, without changing anything.
    plan: CatalogServiceClient.plan(catalog::PlanRequest) -> catalog::PlanResponse;
    /// Takes YAML documents, all or none; repeated under its `request_id`.
    apply: CatalogServiceClient.apply(catalog::ApplyRequest) -> catalog::ApplyResponse;
    /// Lists tables.
    list_tables: CatalogServiceClient.list_tables(catalog::ListTablesRequest)
        -> catalog::ListTablesResponse;
    /// Adds the columns that a table does not have yet.
    add_columns: CatalogServiceClient.add_columns(catalog::AddColumnsRequest)
        -> catalog::AddColumnsResponse;
    /// Deletes a table and waits some seconds for the identity repair; retried with `request_id`.
    delete_table: CatalogServiceClient.delete_table(catalog::DeleteTableRequest)
        -> catalog::DeleteTableResponse;
    /// Lists identifier types.
    list_identifier_types:
        CatalogServiceClient.list_identifier_types(catalog::ListIdentifierTypesRequest)
        -> catalog::ListIdentifierTypesResponse;
    /// Lists saved segments.
    list_segments: CatalogServiceClient.list_segments(catalog::ListSegmentsRequest)
        -> catalog::ListSegmentsResponse;
    /// Removes a saved segment; repeated under its `request_id`.
    delete_segment: CatalogServiceClient.delete_segment(catalog::DeleteSegmentRequest)
        -> catalog::DeleteSegmentResponse;
    /// Opens a producer of a stream; one that was open is fenced.
    open_producer: IngestServiceClient.open_producer(ingest::OpenProducerRequest)
        -> ingest::OpenProducerResponse;
    /// Lists producers of streams.
    list_producers: IngestServiceClient.list_producers(ingest::ListProducersRequest)
        -> ingest::ListProducersResponse;
    /// The state of nodes and shards.
    status: ClusterServiceClient.status(cluster::StatusRequest) -> cluster::StatusResponse;
    /// Lets a coordinator take part; the same one again gets the same number.
    add_coordinator: ClusterServiceClient.add_coordinator(cluster::AddCoordinatorRequest)
        -> cluster::AddCoordinatorResponse;
    /// Lets a coordinator take no part any more.
    remove_coordinator: ClusterServiceClient.remove_coordinator(cluster::RemoveCoordinatorRequest)
        -> cluster::RemoveCoordinatorResponse;
    /// Moves the shards of a worker to others; how many are left.
    drain_worker: ClusterServiceClient.drain_worker(cluster::DrainWorkerRequest)
        -> cluster::DrainWorkerResponse;
    /// Forgets a worker for ever.
    remove_worker: ClusterServiceClient.remove_worker(cluster::RemoveWorkerRequest)
        -> cluster::RemoveWorkerResponse;
    /// Says how many workers hold each shard.
    set_replication: ClusterServiceClient.set_replication(cluster::SetReplicationRequest)
        -> cluster::SetReplicationResponse;
    /// Lets shards go on without the rows of a damaged entry.
    skip_entry: ClusterServiceClient.skip_entry(cluster::SkipEntryRequest)
        -> cluster::SkipEntryResponse;
    /// The person behind an identifier.
    resolve: IdentityServiceClient.resolve(identity::ResolveRequest) -> identity::ResolveResponse;
    /// Why somebody is one person.
    explain_person: IdentityServiceClient.explain(identity::ExplainRequest)
        -> identity::ExplainResponse;
    /// Makes two people one; repeated under its `request_id`.
    merge_people: IdentityServiceClient.merge(identity::MergeRequest) -> identity::MergeResponse;
    /// Undoes a merge; repeated under its `request_id`.
    unmerge_person: IdentityServiceClient.unmerge(identity::UnmergeRequest)
        -> identity::UnmergeResponse;
    /// Lifts a separation; repeated under its `request_id`.
    lift_separation: IdentityServiceClient.lift(identity::LiftRequest) -> identity::LiftResponse;
    /// Takes an identifier from its person; repeated under its `request_id`.
    unbind_identifier: IdentityServiceClient.unbind(identity::UnbindRequest)
        -> identity::UnbindResponse;
    /// Lets an identifier out of quarantine; repeated under its `request_id`.
    release_identifier: IdentityServiceClient.release(identity::ReleaseRequest)
        -> identity::ReleaseResponse;
    /// Resolves people anew by the rules of now, and waits some seconds for that.
    reresolve: IdentityServiceClient.reresolve(identity::ReresolveRequest)
        -> identity::ReresolveResponse;
    /// Announces a file.
    open_load: IngestServiceClient.open_load(ingest::OpenLoadRequest) -> ingest::OpenLoadResponse;
    /// Sends rows; repeated under their sequence.
    write: IngestServiceClient.write(ingest::WriteRequest) -> ingest::WriteResponse;
    /// Marks a load as complete.
    close_load: IngestServiceClient.close_load(ingest::CloseLoadRequest)
        -> ingest::CloseLoadResponse;
    /// Waits some seconds for merges to land.
    await_merges: IngestServiceClient.await_merges(ingest::AwaitMergesRequest)
        -> ingest::AwaitMergesResponse;
    /// Lists loads, newest first.
    list_loads: IngestServiceClient.list_loads(ingest::ListLoadsRequest)
        -> ingest::ListLoadsResponse;
    /// Undoes a load, and waits some seconds for people to be settled.
    undo_load: IngestServiceClient.undo_load(ingest::UndoLoadRequest)
        -> ingest::UndoLoadResponse;
    /// Quality of finished loads.
    list_quality: QualityServiceClient.list_quality(ingest::ListQualityRequest)
        -> ingest::ListQualityResponse;
    /// A page of rows that went to no table.
    list_dead_letters: DeadLetterServiceClient.list_dead_letters(ingest::ListDeadLettersRequest)
        -> ingest::ListDeadLettersResponse;
    /// Reads a page of them again.
    replay_dead_letters:
        DeadLetterServiceClient.replay_dead_letters(ingest::ReplayDeadLettersRequest)
        -> ingest::ReplayDeadLettersResponse;
    /// How many people.
    count: SegmentServiceClient.count(segment::CountRequest) -> segment::CountResponse;
    /// Whether one person is in.
    contains: SegmentServiceClient.contains(segment::ContainsRequest) -> segment::ContainsResponse;
    /// Which people are in which segments.
    contains_many: SegmentServiceClient.contains_many(segment::ContainsManyRequest)
        -> segment::ContainsManyResponse;
    /// Who enters, leaves and stays.
    diff: SegmentServiceClient.diff(segment::DiffRequest) -> segment::DiffResponse;
    /// Every leaf for one person.
    explain: SegmentServiceClient.explain(segment::ExplainRequest) -> segment::ExplainResponse;
    /// What is known of one person.
    profile: ProfileServiceClient.profile(profile::ProfileRequest) -> profile::ProfileResponse;
    /// Lists templates of profiles.
    list_templates: ProfileServiceClient.list_templates(profile::ListTemplatesRequest)
        -> profile::ListTemplatesResponse;
    /// Removes a template; repeated under its `request_id`.
    delete_template: ProfileServiceClient.delete_template(profile::DeleteTemplateRequest)
        -> profile::DeleteTemplateResponse;
    /// Lists kept lists.
    list_lists: ListServiceClient.list_lists(segment::ListListsRequest)
        -> segment::ListListsResponse;
    /// Removes a kept list; repeated under its `request_id`.
    delete_list: ListServiceClient.delete_list(segment::DeleteListRequest)
        -> segment::DeleteListResponse;
    /// Keeps the people of a segment; repeated under its `request_id`.
    freeze_segment: ListServiceClient.freeze_segment(segment::FreezeSegmentRequest)
        -> segment::FreezeSegmentResponse;
    /// People of an audience by the values of tags.
    distribution: InsightServiceClient.distribution(insight::DistributionRequest)
        -> insight::DistributionResponse;
    /// What sets an audience apart.
    tgi: InsightServiceClient.tgi(insight::TgiRequest) -> insight::TgiResponse;
    /// Audiences beside each other.
    compare: InsightServiceClient.compare(insight::CompareRequest) -> insight::CompareResponse;
    /// How far people come.
    funnel: InsightServiceClient.funnel(insight::FunnelRequest) -> insight::FunnelResponse;
    /// Finds the items that the same people buy.
    affinity: AffinityServiceClient.affinity(insight::AffinityRequest) -> insight::AffinityResponse;
    /// Who comes back.
    retention: InsightServiceClient.retention(insight::RetentionRequest)
        -> insight::RetentionResponse;
    /// Lists tags with their newest version.
    list_tags: TagServiceClient.list(tag::ListRequest) -> tag::ListResponse;
    /// One tag with its versions.
    show_tag: TagServiceClient.show(tag::ShowRequest) -> tag::ShowResponse;
    /// Lists runs of tags.
    list_tag_runs: TagServiceClient.list_runs(tag::ListRunsRequest) -> tag::ListRunsResponse;
    /// Brings an older version back; repeated under its `request_id`.
    rollback_tag: TagServiceClient.rollback(tag::RollbackRequest) -> tag::RollbackResponse;
    /// Removes a tag; repeated under its `request_id`.
    delete_tag: TagServiceClient.delete(tag::DeleteRequest) -> tag::DeleteResponse;
}
