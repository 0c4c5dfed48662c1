//! The server: a port, a thread, a folder.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

use anyhow::{Context, Result, anyhow};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use s3s::auth::SimpleAuth;
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s_fs::FileSystem;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

use super::faults::{Dialect, Faults};
use super::service::Service;

/// Name of the key that it knows.
pub(crate) const ACCESS_KEY: &str = "AKIDTAGMATESTS";
/// That key.
pub(crate) const SECRET_KEY: &str = "not-a-secret-of-anybody";

/// An S3 service with its folder; both end when it is dropped.
#[derive(Debug)]
pub(crate) struct BucketServer {
    address: SocketAddr,
    faults: Faults,
    folder: TempDir,
    _stop: oneshot::Sender<()>,
}

impl BucketServer {
    /// Starts one with an empty bucket.
    ///
    /// # Errors
    /// Where it cannot.
    pub(crate) fn start(bucket: &str) -> Result<Self> {
        Self::start_as(Dialect::S3, bucket)
    }

    /// As [`BucketServer::start`], for a service that is not S3 itself.
    ///
    /// # Errors
    /// Where it cannot.
    pub(crate) fn start_as(dialect: Dialect, bucket: &str) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        fs::create_dir(folder.path().join(bucket))?;
        let faults = Faults::default();
        let service = Service {
            inner: s3(folder.path(), dialect)?,
            dialect,
            faults: faults.clone(),
            folder: folder.path().to_owned(),
            putting: Arc::default(),
        };
        let listener = std::net::TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let (stop, stopped) = oneshot::channel();
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        thread::Builder::new()
            .name("bucket".to_owned())
            .spawn(move || {
                runtime.block_on(async {
                    tokio::select! {
                        () = serve(listener, service) => {}
                        _dropped = stopped => {}
                    }
                });
            })?;
        Ok(Self {
            address,
            faults,
            folder,
            _stop: stop,
        })
    }

    /// `http://127.0.0.1:PORT`.
    pub(crate) fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Flags of `tagma` by which its buckets are reached.
    pub(crate) fn flags(&self) -> Vec<String> {
        let endpoint = format!("--s3-endpoint={}", self.endpoint());
        let rest = ["--s3-path-style", "--s3-allow-http"].map(str::to_owned);
        [endpoint].into_iter().chain(rest).collect()
    }

    /// Variables by which `tagma` is let in.
    pub(crate) fn variables() -> Vec<(String, String)> {
        let keys = [
            ("AWS_ACCESS_KEY_ID", ACCESS_KEY),
            ("AWS_SECRET_ACCESS_KEY", SECRET_KEY),
        ];
        let owned = keys.map(|(name, value)| (name.to_owned(), value.to_owned()));
        owned.to_vec()
    }

    /// What it does wrong, and what it has seen.
    pub(crate) fn faults(&self) -> &Faults {
        &self.faults
    }

    /// The file of an object, named `bucket/key`.
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// The bytes of an object, named `bucket/key`, as they are stored.
    ///
    /// # Errors
    /// Where there is none.
    pub(crate) fn stored(&self, name: &str) -> Result<Vec<u8>> {
        let file = self.file(name);
        fs::read(&file).with_context(|| format!("nothing in {}", file.display()))
    }
}

fn s3(folder: &Path, dialect: Dialect) -> Result<S3Service> {
    let files = FileSystem::new(folder).map_err(|error| anyhow!("{error:?}"))?;
    let mut builder = S3ServiceBuilder::new(files);
    if dialect != Dialect::Gcs {
        builder.set_auth(SimpleAuth::from_single(ACCESS_KEY, SECRET_KEY));
    }
    Ok(builder.build())
}

/// Takes connections for ever.
async fn serve(listener: std::net::TcpListener, service: Service) {
    let Ok(listener) = TcpListener::from_std(listener) else {
        return;
    };
    while let Ok((stream, _)) = listener.accept().await {
        let service = service.clone();
        let answer = service_fn(move |request| {
            let service = service.clone();
            async move { service.answer(request).await }
        });
        tokio::spawn(async move {
            // Connections that are cut on purpose end with an error.
            let _ended = http1::Builder::new()
                .serve_connection(TokioIo::new(stream), answer)
                .await;
        });
    }
}
