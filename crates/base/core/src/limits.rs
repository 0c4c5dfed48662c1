//! Limits and defaults that several crates share, as named constants with units and reasons.

/// Ordinals in a chunk: one Roaring container, 8 KiB as a bitmap, cache-sized as codes.
pub const CHUNK_ORDINALS: u32 = 65_536;

/// Maximum shard number: keeps a packed OneID positive as Int64 and exact in JSON.
pub const SHARDS_MAX: u16 = 32_767;

/// Bits of a [`crate::RowSeq`] that hold the row within its entry.
pub const ROW_BITS: u32 = 23;

/// The exclusive upper bound of a row's number in one journal entry.
pub const ROWS_PER_ENTRY_MAX: u32 = 1 << ROW_BITS;

/// Maximum bytes of a segment's text.
pub const SEGMENT_TEXT_BYTES_MAX: usize = 256 * 1024;

/// Maximum nodes of a segment tree, with nested segments expanded.
pub const SEGMENT_NODES_MAX: usize = 10_000;

/// Maximum depth of a segment tree, with nested segments expanded.
pub const SEGMENT_DEPTH_MAX: usize = 64;

/// Maximum uses of `top()` and `sample()` in an expression, with nested segments expanded. Each
/// needs a few rounds of counting on all shards before the query itself runs.
pub const SEGMENT_SELECTIONS_MAX: usize = 16;

/// Maximum bytes that binding may add to a plan by copying operands, as it does for comparisons
/// with `growth()`.
pub const SEGMENT_REPEATED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum bytes of strings that nested segments add to an expression, counted for each use.
pub const SEGMENT_NESTED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum bytes of a `LIKE` pattern in a segment. Matching takes up to one step per pattern byte
/// for each character of the value.
pub const LIKE_PATTERN_BYTES_MAX: usize = 1024;

/// Maximum bytes of a regular expression in a document. One byte can take kilobytes to compile.
pub const REGEX_BYTES_MAX: usize = 16 * 1024;

/// Maximum bytes of all documents in one request.
pub const DOCUMENT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum number of documents in one file, and in one request.
pub const DOCUMENTS_MAX: usize = 10_000;

/// Maximum identifiers in a static list. Each takes 16 bytes in storage, and in memory when
/// queried.
pub const LIST_IDENTIFIERS_MAX: usize = 20_000_000;

/// Bytes after which a batch closes.
pub const BATCH_BYTES: usize = 8 * 1024 * 1024;

/// Maximum bytes written to a reference table in total. Each shard has a copy, and each query that
/// joins it holds the newest rows in memory.
pub const REFERENCE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Maximum bytes of one write to a reference table, summed over the copies for all shards.
pub const REFERENCE_COPIES_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// Requests after which a batch closes.
pub const BATCH_REQUESTS: usize = 1_000;

/// Maximum bytes of a producer's position in its source.
pub const POSITION_BYTES_MAX: usize = 1024;

/// Bytes of producer positions after which a batch closes, since they are stored in the log entry.
pub const POSITIONS_PER_BATCH_BYTES: usize = 24 * 1024;

/// Maximum bytes of a producer's name.
pub const PRODUCER_NAME_BYTES_MAX: usize = 512;

/// Maximum number of batches that are written to the object store concurrently.
pub const BATCHES_IN_FLIGHT: usize = 4;

/// Maximum number of one shard's merged people whose rows one journal entry moves.
pub const PEOPLE_PER_LANDING: usize = 16_384;

/// Bytes of rows that one entry moves to apply merges. It is several times an entry's usual size,
/// because each such entry scans all rows of a shard.
pub const LANDING_BYTES: usize = 32 * 1024 * 1024;

/// Maximum bytes of one person's rows that a journal entry can move. It exceeds an entry's usual
/// size, but is limited because a shard's part is sent in one message.
pub const PERSON_BYTES_MAX: usize = 48 * 1024 * 1024;

/// Maximum bytes of a catalog entry in the Raft log.
pub const CATALOG_ENTRY_BYTES_MAX: usize = 1024 * 1024;

/// Number of a table's in-memory rows at which a shard flushes it.
pub const FLUSH_ROWS: usize = 262_144;

/// Bytes of in-memory rows at which a shard flushes.
pub const FLUSH_BYTES: usize = 64 * 1024 * 1024;

/// Seconds after which a shard with unflushed rows flushes.
pub const FLUSH_SECONDS: u64 = 30;

/// The name of the table of delivery outcomes. It gets a suffix if that name is already in use.
pub const OUTCOMES_TABLE: &str = "delivery_outcomes";

/// An event type with this many rows gets its own section in a run.
pub const SECTION_ROWS: usize = 131_072;

/// An event type with fewer rows gets a section if it has at least 1/n of the run's rows.
pub const SECTION_PARTS: u64 = 16;

/// Minimum rows for a section, as opening one costs as much as decoding a few thousand rows.
pub const SECTION_ROWS_MIN: u64 = 8_192;

/// Runs in a level before compaction merges them.
pub const RUNS_PER_LEVEL_MAX: usize = 4;

/// Maximum bytes of the sections in a pack. One tag's sections for a shard must fit in one pack.
pub const PACK_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Seconds for which a log index stays readable by default.
pub const RETENTION_SECONDS_DEFAULT: u64 = 24 * 60 * 60;

/// Seconds for which dead letters are kept by default.
pub const LETTER_RETENTION_SECONDS_DEFAULT: u64 = 30 * 24 * 60 * 60;

/// The default number of shards of a new cluster.
pub const SHARDS_DEFAULT: u16 = 4;

/// Maximum bytes of the name of a tag, table, segment, column or identifier type.
pub const NAME_BYTES_MAX: usize = 128;

/// Stored columns of a table beyond which loads and streams add no more.
pub const ADDED_COLUMNS_MAX: usize = 1_000;

/// Maximum bytes of a category value, or of one string in a set.
pub const CATEGORY_BYTES_MAX: usize = 1_024;

/// Maximum bytes of a text tag's value.
pub const TEXT_BYTES_MAX: usize = 64 * 1024;

/// Maximum bytes of the values and errors in the response to one lookup.
pub const LOOKUP_BYTES_MAX: usize = 16 << 20;

/// Maximum number of strings that one person can have in a set tag.
pub const SET_TEXTS_MAX: usize = 10_000;

/// Maximum number of rules in one tag.
pub const TAG_RULES_MAX: usize = 1_000;

/// Maximum number of ended tag runs that are kept for listing.
pub const ENDED_RUNS_MAX: usize = 100;

/// Maximum number of tag names that are listed for an ended run.
pub const ENDED_RUN_TAGS_MAX: usize = 10;

/// Maximum number of a tag's failed runs whose reasons are kept.
pub const TAG_FAILURES_MAX: usize = 10;

/// Maximum number of most frequent values that are reported for a tag version.
pub const TOP_VALUES_MAX: usize = 100;

/// Maximum number of most frequent values that each shard reports. It exceeds [`TOP_VALUES_MAX`] so
/// that the overall top values usually have a count from every shard.
pub const TOP_VALUES_PER_SHARD: usize = 1_000;

/// Versions of a tag that are kept unless its document says otherwise.
pub const TAG_HISTORY_DEFAULT: u32 = 30;

/// Default number of merges that one identifier may cause before it is quarantined. A shared till,
/// a test account or a call centre's number links many people; a personal identifier links few.
pub const IDENTIFIER_QUARANTINE_DEFAULT: u32 = 50;

/// Maximum original OneIDs in one person after an automatic merge. An operator may merge more.
pub const PEOPLE_PER_MERGE_MAX: usize = 50;

/// Maximum OneIDs in a person whom one unmerge restores. Their list is stored in the log entry, and
/// in the catalog until all rows have moved back.
pub const ORIGINS_PER_UNMERGE: usize = 8_192;

/// The default priority of a profile template, which orders it among the others.
pub const TEMPLATE_PRIORITY_DEFAULT: u32 = 100;

/// Maximum number of sections in one template.
pub const TEMPLATE_SECTIONS_MAX: usize = 100;

/// Number of a table's finished loads whose quality records are kept: enough to see a trend, at a
/// few KB each.
pub const QUALITY_LOADS_MAX: usize = 10;

/// Maximum number of columns in a file's profile.
pub const PROFILE_COLUMNS_MAX: usize = 256;

/// Maximum characters of a value in a file's profile.
pub const PROFILE_VALUE_CHARS_MAX: usize = 32;

/// Maximum number of frequent values per column in a file's profile.
pub const PROFILE_TOP_MAX: usize = 3;
