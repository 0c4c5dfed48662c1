#!/bin/sh
# Usage: jdbc.sh DIRECTORY URL
# Runs Jdbc.java. Uses the installed JDK and driver, or else conda-forge's JDK and Debian's driver,
# which are unpacked once into DIRECTORY. Exits with 3 if either is unavailable.
set -eu
program=$(dirname "$0")/Jdbc.java
mkdir -p "$1"
cd "$1"

PATH=$PATH:$PWD/jdk/bin
if ! command -v javac >/dev/null; then
    micromamba create --yes --quiet --prefix "$PWD/jdk" --channel conda-forge openjdk >&2 || exit 3
fi

driver=/usr/share/java/postgresql.jar
[ -e "$driver" ] || driver=$PWD$driver
if [ ! -e "$driver" ]; then
    apt-get download libpostgresql-jdbc-java >&2 || exit 3
    dpkg-deb --extract libpostgresql-jdbc-java*.deb .
fi

exec "$(dirname "$(command -v javac)")/java" -cp "$driver" "$program" "$2"
