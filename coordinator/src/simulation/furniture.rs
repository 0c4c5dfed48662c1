//! Resources that a coordinator's context requires but no simulated task uses. Runs share them.

use std::{sync::Arc, time::Duration};

use tagma_identity::HashKey;
use tagma_load::upload::Uploads;
use tagma_sql::{SqlRuntime, SqlRuntimeOptions, SqlThreads};
use tagma_store::Store;
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use crate::{
    concurrency_limits::Gates,
    disk_space::DiskSpace,
    grpc::{ShardClients, WorkerConnector},
    identity::Directory,
    journal::JournalCache,
    lists::Lists,
    query::Router,
    raft::RaftNode,
    sequencer::Sequencer,
    served::Served,
    service::{Components, Context},
    settings::AtOnce,
};

/// An object store that stays empty, and SQL threads that stay idle.
pub(crate) struct Furniture {
    store: Store,
    sql: Arc<SqlThreads>,
    _folder: TempDir,
}

impl Furniture {
    pub(crate) fn new() -> Self {
        let folder = TempDir::new().expect("a temporary folder");
        let store = Store::open_local(&folder.path().join("objects")).expect("a store");
        let options = SqlRuntimeOptions {
            memory_bytes: 1 << 20,
            spill_dir: folder.path().join("spill"),
            spill_bytes: 1 << 20,
            cached_blocks: 1,
            time_limit: Duration::from_secs(1),
        };
        let sql = SqlRuntime::new(&options, store.object_store()).expect("a runtime");
        let sql = SqlThreads::new(sql, 1).expect("a thread");
        Self {
            store,
            sql: Arc::new(sql),
            _folder: folder,
        }
    }

    /// Builds a coordinator's context. Its sequencer is dropped, so it accepts no writes of rows.
    pub(crate) fn context(&self, raft: RaftNode) -> Context {
        let store = self.store.clone();
        let key = HashKey::from_bytes(&[5; 32]).expect("a key");
        let directory = Arc::new(Directory::new(key, None));
        let journal = Arc::new(JournalCache::new(store.clone()));
        let (sequencer, handle) = Sequencer::new(
            raft.clone(),
            store.clone(),
            directory.clone(),
            journal.clone(),
        );
        drop(sequencer);
        let served = Arc::new(Served::new());
        let connector: WorkerConnector = Arc::new(|_| Err("nobody asks workers".to_owned()));
        let clients = Arc::new(ShardClients::new(connector, raft.clone()));
        Context::new(Components {
            router: Router::new(raft.clone(), served.clone(), clients),
            sql: self.sql.clone(),
            served,
            committed_at_start: Arc::default(),
            sequencer: handle,
            room: Arc::new(DiskSpace::new(Vec::new(), 0, |_| Ok(0))),
            gates: Arc::new(Gates::new(&AtOnce::default(), 1, 0, usize::MAX)),
            lists: Arc::new(Lists::new(store.clone(), directory.clone(), 0)),
            node: raft.settings().node_id,
            leaving: CancellationToken::new(),
            access: None,
            uploads: Arc::new(Uploads::new(Default::default(), 0, 0)),
            serves_job: false,
            states: Arc::default(),
            raft,
            store,
            directory,
            journal,
            keep_journal: std::time::Duration::MAX,
        })
    }
}
