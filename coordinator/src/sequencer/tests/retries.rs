//! Tests of writes that are retried while the first attempt is in flight.

use super::desk::Desk;

#[tokio::test]
async fn a_retry_is_never_told_more_than_has_become_of_the_first_attempt() {
    let desk = Desk::open().await;
    // A file in place of the journal directory makes every put fail.
    let folder = Desk::objects(&desk.node).join("journal");
    std::fs::write(&folder, "in the way").expect("written");
    let attempt = || desk.handle.write(desk.prepare(1, &["100"]));
    let (first, second) = tokio::join!(attempt(), attempt());
    first.expect_err("it cannot be put");
    second.expect_err("nor can it be now");

    std::fs::remove_file(&folder).expect("out of the way");
    let (first, second) = tokio::join!(attempt(), attempt());
    let first = first.expect("taken");
    assert_eq!((first.rows, first.created), (1, 1));
    assert_eq!(second, Ok(first), "one outcome of one write");
    assert_eq!(attempt().await, Ok(first));
    desk.close().await;
}
