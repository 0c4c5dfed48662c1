#!/bin/sh
# Usage: release.sh VERSION COMMIT
# Prints the path of a released binary, and first builds it from its commit if the cache lacks it.
# The build reuses those of its dependencies that the tests have compiled.
set -eu
cache=${XDG_CACHE_HOME:-$HOME/.cache}/tagma/releases/$1
if [ ! -x "$cache/tagma" ]; then
    cd "$(git rev-parse --show-toplevel)"
    compiled=$(realpath "${CARGO_TARGET_DIR:-target}")
    mkdir -p "$cache/source"
    git archive --output "$cache/source/all.tar" "$2"
    cd "$cache/source"
    tar -xf all.tar
    # Another version gives the release's crates other artifacts than the current ones.
    sed -i.old "s/^version = .*/version = \"$1+released\"/" Cargo.toml
    CARGO_INCREMENTAL=0 CARGO_BUILD_BUILD_DIR=$compiled \
        cargo build --workspace --bin tagma --target-dir target >&2
    mv target/debug/tagma "$cache/tagma"
    rm -rf "$cache/source"
fi
echo "$cache/tagma"
