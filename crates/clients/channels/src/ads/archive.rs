//! The ZIP archive in which the Chinese platforms accept a file of hashes.

use std::io::{Cursor, Write};

use zip::{ZipWriter, result::ZipResult, write::SimpleFileOptions};

use crate::ChannelError;

/// An archive of one text file, whose content `text` computes on a blocking thread.
///
/// The file has a random name, so that a platform can tell two uploads of equal content apart.
pub(super) async fn compress(
    text: impl FnOnce() -> String + Send + 'static,
) -> Result<Vec<u8>, ChannelError> {
    let write = move || -> ZipResult<Vec<u8>> {
        let name = format!("{:016x}.txt", rand::random::<u64>());
        let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
        archive.start_file(name, SimpleFileOptions::default())?;
        archive.write_all(text().as_bytes())?;
        Ok(archive.finish()?.into_inner())
    };
    match tokio::task::spawn_blocking(write).await {
        Ok(Ok(archive)) => Ok(archive),
        _ => Err(ChannelError::retry("cannot compress the audience file")),
    }
}
