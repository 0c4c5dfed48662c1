//! Scheduled exports of tags, memberships and OneIDs.
