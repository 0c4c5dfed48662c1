#!/bin/sh
# Usage: release.sh VERSION COMMIT
# Prints the path of a released binary, and first builds it from its commit if the cache lacks it.
# The build reuses the dependencies that the tests have compiled.
set -eu
cache=${XDG_CACHE_HOME:-$HOME/.cache}/tagma/releases/$1
if [ ! -x "$cache/tagma" ]; then
    cd "$(git rev-parse --show-toplevel)"
    compiled=$(realpath "${CARGO_TARGET_DIR:-target}")
    mkdir -p "$cache/source"
    git archive --output "$cache/source/all.tar" "$2"
    cd "$cache/source"
    tar -xf all.tar
    # DataFusion is compiled again unless it has the current features. The release does not use
    # DataFusion's Parquet source, except to classify its error. No locked version changes.
    sed -i.old \
        -e 's/^    "parquet", "sql",/    "sql",/' \
        -e 's/"flate2-zlib-rs", "brotli",$/& "simdutf8",/' \
        -e 's/^\(datafusion-proto = \)\(".*"\)$/\1{ version = \2, default-features = false }/' \
        -e 's/^\(datafusion-distributed = \)\(".*"\)$/\1{ version = \2, default-features = false }/' \
        -e '/^datafusion-distributed/s/ }$/, features = ["grpc", "sql"] }/' \
        Cargo.toml
    sed -i.old '/DataFusionError::ParquetError/d' crates/query/sql/src/session/classify.rs
    # Another version gives the release's crates other artifacts than the current ones.
    sed -i.old "s/^version = .*/version = \"$1+released\"/" Cargo.toml
    CARGO_INCREMENTAL=0 CARGO_BUILD_BUILD_DIR=$compiled \
        cargo build --workspace --bin tagma --target-dir target >&2
    mv target/debug/tagma "$cache/tagma"
    rm -rf "$cache/source"
fi
echo "$cache/tagma"
