//! All services of a coordinator on one router.

use arrow_flight::flight_service_server::FlightServiceServer;
use tagma_proto::{
    DESCRIPTORS, MESSAGE_BYTES_MAX, SEGMENT_MESSAGE_BYTES_MAX,
    pb::{
        catalog::v1::catalog_service_server::CatalogServiceServer,
        cluster::v1::{
            backup_service_server::BackupServiceServer,
            cluster_service_server::ClusterServiceServer,
            registry_service_server::RegistryServiceServer,
        },
        identity::v1::identity_service_server::IdentityServiceServer,
        ingest::v1::{
            dead_letter_service_server::DeadLetterServiceServer,
            ingest_service_server::IngestServiceServer,
            quality_service_server::QualityServiceServer,
        },
        insight::v1::insight_service_server::InsightServiceServer,
        journal::v1::journal_service_server::JournalServiceServer,
        profile::v1::profile_service_server::ProfileServiceServer,
        segment::v1::{
            list_service_server::ListServiceServer, segment_service_server::SegmentServiceServer,
        },
        sql::v1::sql_service_server::SqlServiceServer,
        tag::v1::tag_service_server::TagServiceServer,
    },
};
use tonic::service::Routes;

use super::{
    backup::Backups, catalog::Catalog, cluster::Cluster, dead_letter::DeadLetters,
    flight::FlightSql, forward::Forwarder, identity::Identity, ingest::Ingest, insight::Insights,
    journal::Journal, list::Lists, profile::Profiles, quality::Quality, registry::Registry,
    segment::Segments, sql::Sql, tag::Tags,
};
use crate::service::{self, Context};

/// Greatest question about several audiences, bytes.
const INSIGHT_MESSAGE_BYTES_MAX: usize = 8 * SEGMENT_MESSAGE_BYTES_MAX;

/// Every service but Raft's, health and reflection included.
pub(crate) fn routes(context: &Context) -> Routes {
    let forwarder = || Forwarder::new(service::LeaderService::new(context.raft.clone()));
    let segments = service::SegmentService::new(context.clone());
    let sql = service::SqlService::new(context.clone());
    let flight = FlightServiceServer::new(FlightSql::new(sql.clone()));
    let sql = SqlServiceServer::new(Sql::new(sql)).max_encoding_message_size(MESSAGE_BYTES_MAX);
    let insights = service::InsightService::new(context.clone());
    let identity = service::IdentityService::new(context.clone());
    let quality = service::QualityService::new(context.clone());
    let ingest = service::IngestService::new(context.clone());
    let ingest = Ingest::new(ingest, quality.clone(), forwarder());
    let ingest = IngestServiceServer::new(ingest)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let letters = service::DeadLetterService::new(context.clone());
    let letters = DeadLetters::new(letters, segments.clone(), forwarder());
    let letters =
        DeadLetterServiceServer::new(letters).max_encoding_message_size(MESSAGE_BYTES_MAX);
    let definitions = service::CatalogService::new(context.clone());
    let profiles = service::person::ProfileService::new(context.clone());
    let profiles = Profiles::new(profiles, definitions.clone(), forwarder());
    let profiles = ProfileServiceServer::new(profiles).max_encoding_message_size(MESSAGE_BYTES_MAX);
    let catalog = Catalog::new(definitions, forwarder());
    let tags = Tags::new(context, forwarder());
    let coordinators = || service::CoordinatorService::new(context.clone());
    let registry = service::RegistryService::new(context.clone());
    let registry = Registry::new(registry, coordinators(), forwarder());
    let journal = JournalServiceServer::new(Journal::new(context.clone()))
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let lists = Lists::new(service::ListService::new(context.clone()), forwarder());
    let cluster = service::ClusterService::new(context.clone());
    let cluster = Cluster::new(cluster, coordinators(), forwarder());
    let backups = Backups::new(service::BackupService::new(context.clone()), forwarder());
    let backups = BackupServiceServer::new(backups).max_encoding_message_size(MESSAGE_BYTES_MAX);
    let routes = Routes::new(ingest)
        .add_service(letters)
        .add_service(QualityServiceServer::new(Quality::new(quality)))
        .add_service(
            CatalogServiceServer::new(catalog).max_decoding_message_size(MESSAGE_BYTES_MAX),
        )
        .add_service(TagServiceServer::new(tags))
        .add_service(ListServiceServer::new(lists).max_decoding_message_size(MESSAGE_BYTES_MAX))
        .add_service(sql)
        .add_service(flight)
        .add_service(
            SegmentServiceServer::new(Segments::new(segments.clone()))
                .max_decoding_message_size(SEGMENT_MESSAGE_BYTES_MAX),
        )
        .add_service(
            InsightServiceServer::new(Insights::new(insights))
                .max_decoding_message_size(INSIGHT_MESSAGE_BYTES_MAX)
                .max_encoding_message_size(MESSAGE_BYTES_MAX),
        )
        .add_service(IdentityServiceServer::new(Identity::new(
            identity,
            segments,
            forwarder(),
        )))
        .add_service(profiles)
        .add_service(ClusterServiceServer::new(cluster))
        .add_service(backups)
        .add_service(RegistryServiceServer::new(registry))
        .add_service(journal);
    with_reflection(routes)
}

fn with_reflection(routes: Routes) -> Routes {
    let described = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let why = "the descriptor set was made by the build";
    // Python's client still asks for the older protocol.
    let older = described().build_v1alpha().expect(why);
    routes
        .add_service(described().build_v1().expect(why))
        .add_service(older)
}
