//! How large a random world is.

/// Bounds of a random world.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WorldShape {
    /// The total number of people created.
    pub people: u32,
    /// The approximate index of the last change; the first is 1.
    pub last_index: u64,
    /// The maximum number of versions of each tag.
    pub versions: u32,
    /// The number of saved segments.
    pub segments: u32,
    /// The number of static lists.
    pub lists: u32,
    /// The number of rows in the events table. The other tables have fewer.
    pub rows: u32,
}

impl WorldShape {
    /// Small enough to evaluate thousands of queries.
    pub const SMALL: Self = Self {
        people: 300,
        last_index: 200,
        versions: 4,
        segments: 4,
        lists: 2,
        rows: 700,
    };

    /// A world with more people in its one shard than fit in one chunk of ordinals.
    pub const TWO_CHUNKS: Self = Self {
        people: 70_000,
        last_index: 40,
        versions: 2,
        segments: 2,
        lists: 2,
        rows: 20_000,
    };
}
