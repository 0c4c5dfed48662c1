//! Members as JSON, an object a line (NDJSON). Values are those of `json_rows`.

use std::io::Write;

use arrow::array::RecordBatch;
use tagma_client::Failure;

use super::{MemberWriter, NewFile, json_rows::objects};

/// Writes batches as lines.
pub(crate) struct JsonLines(NewFile);

impl JsonLines {
    /// Lines in a new file: nobody is an empty one.
    pub(crate) fn new(file: NewFile) -> Self {
        Self(file)
    }
}

impl MemberWriter for JsonLines {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), Failure> {
        let mut lines = objects(batch, "", "\n")?;
        lines.extend((batch.num_rows() > 0).then_some(b'\n'));
        self.0
            .write_all(&lines)
            .map_err(|error| Failure::output(&error))
    }

    fn finish(self: Box<Self>) -> Result<(), Failure> {
        self.0.publish()
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, sync::Arc};

    use arrow::array::{ArrayRef, Int64Array, ListBuilder, StringBuilder};

    use super::*;
    use crate::export::Existing;

    #[test]
    fn every_person_is_a_line_and_every_list_a_list() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.jsonl");
        let mut phones = ListBuilder::new(StringBuilder::new());
        phones.append_value([Some("b"), Some("a")]);
        phones.append_null();
        let columns: [(&str, ArrayRef); 2] = [
            ("oneid", Arc::new(Int64Array::from(vec![1, 2]))),
            ("phone", Arc::new(phones.finish())),
        ];
        let batch = RecordBatch::try_from_iter(columns).expect("fits");
        let file = NewFile::create(&path, Existing::REPLACED).expect("created");
        let mut writer = JsonLines::new(file);
        writer.write(&batch).expect("written");
        Box::new(writer).finish().expect("published");
        let expected = "{\"oneid\":1,\"phone\":[\"b\",\"a\"]}\n{\"oneid\":2,\"phone\":null}\n";
        assert_eq!(fs::read_to_string(&path).expect("there"), expected);
    }
}
