//! `CheckpointPrefixes`: the prefixes in the store under which a checkpoint's files are stored.

use tagma_core::catalog::CheckpointRef;
use tagma_identity::CheckpointFile;

/// The prefixes of a published checkpoint: `identity/{index}-{nonce}` for each generation.
pub(super) struct CheckpointPrefixes<'a> {
    published: &'a CheckpointRef,
}

impl<'a> CheckpointPrefixes<'a> {
    pub(super) fn of(published: &'a CheckpointRef) -> Self {
        Self { published }
    }

    /// The prefix under which a file of the checkpoint is stored.
    pub(super) fn holding(&self, file: &CheckpointFile) -> &'a str {
        self.written_with(file).unwrap_or(self.published.folder())
    }

    /// The prefix of the generation that a file belongs to; `None` if the checkpoint does not use
    /// that generation.
    pub(super) fn written_with(&self, file: &CheckpointFile) -> Option<&'a str> {
        let index = file.index()?;
        let older = self.published.older.iter().map(String::as_str);
        let mut folders = std::iter::once(self.published.folder()).chain(older);
        folders.find(|folder| number(folder) == Some(index.0))
    }
}

/// The log index in a prefix of the form `identity/{index}-{nonce}`.
fn number(folder: &str) -> Option<u64> {
    let name = folder.rsplit_once('/').map_or(folder, |(_, name)| name);
    name.split_once('-')?.0.parse().ok()
}

#[cfg(test)]
mod tests {
    use tagma_core::{LogIndex, catalog::ObjectRef};

    use super::*;

    #[test]
    fn a_file_lies_where_its_generation_was_written() {
        let published = CheckpointRef {
            object: ObjectRef {
                key: "identity/00000000000000000255-b/checkpoint".to_owned(),
                bytes: 1,
            },
            index: LogIndex(255),
            older: vec!["identity/00000000000000000016-a".to_owned()],
        };
        let folders = CheckpointPrefixes::of(&published);
        let file = |name: &str| CheckpointFile {
            name: name.to_owned(),
            bytes: 1,
            crc32c: 0,
        };
        let (old, new) = (
            file("identity-0000000010-forward-00000.tgm"),
            file("identity-00000000ff-state-00000.tgm"),
        );
        assert_eq!(folders.holding(&old), "identity/00000000000000000016-a");
        assert_eq!(folders.holding(&new), "identity/00000000000000000255-b");
        assert_eq!(folders.written_with(&file("identity-0000000011-x")), None);
    }
}
