//! Tests of which parts of a section are read for a few people.

use std::fs;
use std::path::Path;

use arrow::array::{ArrayRef, Int64Array};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_sql::run::{BlockReader, EncodedRun, RunMeta, RunOptions, encode_run};
use tagma_store::Store;

use super::*;
use crate::testing::orders;

/// Enough people for two row groups, each of several pages.
const PEOPLE: i64 = 200_000;

/// A run of orders, given in the order of their people.
fn run_of(oneids: Vec<i64>, amounts: &[i64]) -> EncodedRun {
    let arrivals: ArrayRef = Arc::new(Int64Array::from_iter_values(0..oneids.len() as i64));
    let oneids: ArrayRef = Arc::new(Int64Array::from(oneids));
    let amounts: ArrayRef = Arc::new(Int64Array::from(amounts.to_vec()));
    let columns = [("oneid", oneids), ("_seq", arrivals), ("amount", amounts)];
    let rows = RecordBatch::try_from_iter(columns).expect("rows");
    let options = RunOptions {
        key: "run".to_owned(),
        level: 0,
        partition: None,
        section_rows: usize::MAX,
    };
    encode_run(&orders(), &[rows], &options).expect("a run")
}

/// A run with one order per person, and a flipped bit in the middle, which is in the amounts.
fn damaged_run(folder: &Path, amounts: &[i64]) -> Arc<RunMeta> {
    let mut run = run_of((0..PEOPLE).collect(), amounts);
    let middle = run.bytes.len() * 2 / 5;
    run.bytes[middle] ^= 1;
    fs::write(folder.join("run"), run.bytes).expect("stored");
    Arc::new(run.meta)
}

async fn amounts_of(file: SectionFile, wanted: Wanted<'_>) -> Result<Vec<i64>, Error> {
    let mut cursor = Cursor::open(file, wanted).await?;
    let mut amounts = Vec::new();
    while let Some(rows) = cursor.next().await? {
        amounts.extend_from_slice(numbers(&rows, "amount").expect("amounts").values());
    }
    Ok(amounts)
}

#[tokio::test]
async fn pages_without_a_row_of_a_few_people_are_not_fetched() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = Store::open_local(folder.path()).expect("a store");
    let mut random = StdRng::seed_from_u64(1);
    let amounts: Vec<i64> = (0..PEOPLE).map(|_| random.random()).collect();
    let run = damaged_run(folder.path(), &amounts);
    let blocks = BlockReader::new(store.object_store(), 16);
    let file = || SectionFile::new(blocks.clone(), Arc::clone(&run), 0);

    let everybody = amounts_of(file(), Wanted::Range(&(0..PEOPLE))).await;
    assert_eq!(everybody.expect_err("damaged").kind(), ErrorKind::Corrupt);

    // The reader skips to scattered rows, and uses a mask for dense ones (every second row).
    let single = vec![0, 25_000, 131_071, 131_072, PEOPLE - 1];
    let close = (0..30_000).chain(125_000..150_000).step_by(2).collect();
    for people in [single, close] {
        let expected: Vec<i64> = people.iter().map(|one| amounts[*one as usize]).collect();
        let people = Arc::new(FewPeople::new(people));
        let found = amounts_of(file(), Wanted::These(&people)).await;
        assert_eq!(found.expect("their pages are whole"), expected);
    }
}

#[tokio::test]
async fn one_person_is_found_across_steps_pages_and_row_groups() {
    // The row at which each person ends. People have odd OneIDs, so the even ones have no rows.
    let ends = [
        1, 512, 515, 8_192, 8_193, 40_000, 131_072, 131_073, 262_100, 262_200, 262_201,
    ];
    let person = |row| 2 * ends.partition_point(|end| *end <= row) as i64 + 1;
    let amounts = Vec::from_iter(0..262_201);
    let run = run_of(amounts.iter().copied().map(person).collect(), &amounts);
    let folder = tempfile::tempdir().expect("a folder");
    let store = Store::open_local(folder.path()).expect("a store");
    fs::write(folder.path().join("run"), run.bytes).expect("stored");
    let (blocks, run) = (
        BlockReader::new(store.object_store(), 16),
        Arc::new(run.meta),
    );
    let file = || SectionFile::new(blocks.clone(), Arc::clone(&run), 0);
    for oneid in 0..=2 * ends.len() as i64 {
        let expected = Vec::from_iter(amounts.iter().copied().filter(|row| person(*row) == oneid));
        let rows = file().person_rows(oneid).await;
        let rows = rows.expect("readable").expect("a page index");
        assert_eq!(Vec::from_iter(rows.map(|row| row as i64)), expected);
        let sections = blocks.sections_with_person(&run, oneid);
        assert_eq!(sections.is_empty(), expected.is_empty());
        let people = Arc::new(FewPeople::new(vec![oneid]));
        for wanted in [Wanted::These(&people), Wanted::Range(&(oneid..oneid + 1))] {
            let found = amounts_of(file(), wanted).await.expect("readable");
            assert!(found == expected, "person {oneid}");
        }
    }
}
