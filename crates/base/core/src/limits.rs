//! Every bound of the system as a named constant, with its unit and reason.

/// Ordinals in a chunk: one Roaring container, 8 KiB as a bitmap, cache-sized as codes.
pub const CHUNK_ORDINALS: u32 = 65_536;

/// Greatest shard number: keeps a packed OneID positive as Int64 and exact in JSON.
pub const SHARDS_MAX: u16 = 32_767;

/// Bits of a [`crate::RowSeq`] that hold the row within its entry.
pub const ROW_BITS: u32 = 23;

/// Rows in one journal entry, exclusive.
pub const ROWS_PER_ENTRY_MAX: u32 = 1 << ROW_BITS;

/// Bytes of segment text.
pub const SEGMENT_TEXT_BYTES_MAX: usize = 256 * 1024;

/// Nodes of a segment tree, nested segments counted where they are expanded.
pub const SEGMENT_NODES_MAX: usize = 10_000;

/// Depth of a segment tree, nested segments counted where they are expanded.
pub const SEGMENT_DEPTH_MAX: usize = 64;

/// Uses of `top()` and `sample()` in a segment expression, nested segments expanded: each of them
/// counts people over all shards a few times before the question itself is asked.
pub const SEGMENT_SELECTIONS_MAX: usize = 16;

/// Bytes of values that a plan holds once more than they are written, since `growth()` is compared
/// by products.
pub const SEGMENT_REPEATED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Bytes of strings that the referenced segments add to an expression, counted for each use.
pub const SEGMENT_NESTED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Bytes of a `LIKE` pattern in a segment. Matching takes that many steps for each character.
pub const LIKE_PATTERN_BYTES_MAX: usize = 1024;

/// Bytes of a regular expression in a document. One byte can take kilobytes to compile.
pub const REGEX_BYTES_MAX: usize = 16 * 1024;

/// Bytes of all documents of one request.
pub const DOCUMENT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Documents of one file, and of one request.
pub const DOCUMENTS_MAX: usize = 10_000;

/// Identifiers in a kept list: 16 bytes each in its object, and in memory where it is asked about.
pub const LIST_IDENTIFIERS_MAX: usize = 20_000_000;

/// Bytes after which a batch closes.
pub const BATCH_BYTES: usize = 8 * 1024 * 1024;

/// Bytes that ever came to a reference table: each shard has a copy of it, and each query that
/// joins it holds the newest versions in memory.
pub const REFERENCE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Bytes of all copies of one request of a reference table.
pub const REFERENCE_COPIES_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// Requests after which a batch closes.
pub const BATCH_REQUESTS: usize = 1_000;

/// Bytes of a producer's position in its source.
pub const POSITION_BYTES_MAX: usize = 1024;

/// Bytes of positions after which a batch closes: they stand in the entry itself.
pub const POSITIONS_PER_BATCH_BYTES: usize = 24 * 1024;

/// Bytes of a producer's name.
pub const PRODUCER_NAME_BYTES_MAX: usize = 512;

/// Batches that are put at the same time.
pub const BATCHES_IN_FLIGHT: usize = 4;

/// People of one shard whose merges land by one entry.
pub const PEOPLE_PER_LANDING: usize = 16_384;

/// Bytes of rows that one landing moves: several times an entry's usual size, since each looks
/// through all rows of a shard for its people.
pub const LANDING_BYTES: usize = 32 * 1024 * 1024;

/// Bytes of one person's rows that one entry can move, beyond the usual size of an entry: a shard's
/// part travels in one message.
pub const PERSON_BYTES_MAX: usize = 48 * 1024 * 1024;

/// Bytes of a catalog entry in the Raft log.
pub const CATALOG_ENTRY_BYTES_MAX: usize = 1024 * 1024;

/// Hot rows of one table after which a shard flushes it.
pub const FLUSH_ROWS: usize = 262_144;

/// Bytes of hot rows after which a shard flushes.
pub const FLUSH_BYTES: usize = 64 * 1024 * 1024;

/// Seconds after which a shard with hot rows flushes.
pub const FLUSH_SECONDS: u64 = 30;

/// The name of the outcomes table begins with this. It has a suffix if that name was in use.
pub const OUTCOMES_TABLE: &str = "delivery_outcomes";

/// Rows of one event type that earn a section of their own in a run.
pub const SECTION_ROWS: usize = 131_072;

/// Fewer rows earn one where they are one part in so many of their run.
pub const SECTION_PARTS: u64 = 16;

/// But no fewer than these: a section costs as much to open as some thousand rows to decode.
pub const SECTION_ROWS_MIN: u64 = 8_192;

/// Runs in a level before compaction merges them.
pub const RUNS_PER_LEVEL_MAX: usize = 4;

/// Bytes of the sections in a pack: those of a tag in a shard have to fit into one.
pub const PACK_BYTES_MAX: usize = 256 * 1024 * 1024;

/// Seconds for which an index stays readable by default.
pub const RETENTION_SECONDS_DEFAULT: u64 = 24 * 60 * 60;

/// Seconds for which rows that went to no table are kept by default.
pub const LETTER_RETENTION_SECONDS_DEFAULT: u64 = 30 * 24 * 60 * 60;

/// Shards of a new cluster unless told otherwise.
pub const SHARDS_DEFAULT: u16 = 4;

/// Bytes of a name: tag, table, segment, column, identifier type.
pub const NAME_BYTES_MAX: usize = 128;

/// Stored columns of a table beyond which loads and streams add no more.
pub const ADDED_COLUMNS_MAX: usize = 1_000;

/// Bytes of a text of a category or of a set.
pub const CATEGORY_BYTES_MAX: usize = 1_024;

/// Bytes of a text of a text tag.
pub const TEXT_BYTES_MAX: usize = 64 * 1024;

/// Bytes of the values and errors in the response to one lookup.
pub const LOOKUP_BYTES_MAX: usize = 16 << 20;

/// Texts that one person can have in a set tag.
pub const SET_TEXTS_MAX: usize = 10_000;

/// Rules of one tag.
pub const TAG_RULES_MAX: usize = 1_000;

/// Ended runs of tags that are told.
pub const ENDED_RUNS_MAX: usize = 100;

/// Tags that are named of an ended run.
pub const ENDED_RUN_TAGS_MAX: usize = 10;

/// Runs whose values of a tag were not taken, and whose reasons are kept.
pub const TAG_FAILURES_MAX: usize = 10;

/// Most frequent values of a tag that are told with a version.
pub const TOP_VALUES_MAX: usize = 100;

/// Most frequent values of a tag that each shard tells: enough for the numbers of those above to be
/// known over all shards.
pub const TOP_VALUES_PER_SHARD: usize = 1_000;

/// Versions of a tag that are kept unless its document says otherwise.
pub const TAG_HISTORY_DEFAULT: u32 = 30;

/// Merges that one identifier may decide unless its type says otherwise: a shared till, a test
/// account or a call centre's number links everybody, a person's own identifier links few.
pub const IDENTIFIER_QUARANTINE_DEFAULT: u32 = 50;

/// Origins that one person may consist of after a merge by rules; an operator may join more.
pub const PEOPLE_PER_MERGE_MAX: usize = 50;

/// OneIDs that a person may consist of who is given back by one unmerge: their list stands in the
/// entry, and in the catalog until all rows are back.
pub const ORIGINS_PER_UNMERGE: usize = 8_192;

/// Where a profile's template stands among others unless its document says otherwise.
pub const TEMPLATE_PRIORITY_DEFAULT: u32 = 100;

/// Sections of one template.
pub const TEMPLATE_SECTIONS_MAX: usize = 100;

/// Finished loads of a table whose quality is kept: enough to see a trend, a few KB each.
pub const QUALITY_LOADS_MAX: usize = 10;

/// Columns of a file's profile.
pub const PROFILE_COLUMNS_MAX: usize = 256;

/// Characters of a value in a file's profile.
pub const PROFILE_VALUE_CHARS_MAX: usize = 32;

/// Frequent values of a column in a file's profile.
pub const PROFILE_TOP_MAX: usize = 3;
