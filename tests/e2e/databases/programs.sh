#!/bin/sh
# Usage: programs.sh postgres|pgbouncer|mariadb DIRECTORY
# Prints a PATH and, on a second line, an LD_LIBRARY_PATH with which the server's programs run. Uses
# the installed programs, or else a copy of Debian's or conda-forge's packages, which is unpacked
# once into DIRECTORY. Exits with 3 if there is neither.
set -eu
server=$1
copy=$2

case $server in
postgres) programs="initdb postgres psql" ;;
pgbouncer) programs=pgbouncer ;;
mariadb) programs="mariadbd mariadb my_print_defaults" ;;
esac

works() {
    for program in $programs; do
        env PATH="$1" LD_LIBRARY_PATH="${2-}" "$program" --version >/dev/null 2>&1 || return 1
    done
    echo "$1:/usr/bin:/bin"
    echo "${2-}"
}

under() {
    for directory in "$1"/usr/lib/postgresql/*/bin "$1/usr/sbin:$1/usr/bin"; do
        works "$directory" "${2-}" && return
    done
    return 1
}

installed() {
    own=$(command -v "${programs%% *}") && works "$(dirname "$(readlink -f "$own")")" && return
    under ""
}

copied() {
    libraries=$(printf '%s:' "$copy"/debian/usr/lib/*-linux-* "$copy"/debian/lib/*-linux-*)
    under "$copy/debian" "${libraries%:}" || works "$copy/conda/bin"
}

# shellcheck disable=SC2086
from_debian() {
    command -v apt-get >/dev/null && command -v dpkg-deb >/dev/null || return 1
    case $server in
    postgres)
        version=$(apt-cache depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9]*\)$/\1/p')
        packages="postgresql-$version postgresql-client-$version"
        ;;
    pgbouncer) packages=pgbouncer ;;
    mariadb) packages="mariadb-server-core mariadb-client-core" ;;
    esac
    # Libraries that the machine lacks; PostgreSQL's query compiler is not needed.
    libraries=$(apt-get --simulate --no-install-recommends install $packages |
        sed -n 's/^Inst \(lib[^ ]*\).*/\1/p' | grep -vE 'perl|llvm|z3' || true)
    mkdir -p "$copy/debian" && cd "$copy/debian" || return 1
    apt-get download $packages $libraries || return 1
    for package in ./*.deb; do
        dpkg-deb --extract "$package" . && rm "$package" || return 1
    done
}

from_conda() {
    [ "$server" = postgres ] && command -v micromamba >/dev/null || return 1
    micromamba create --yes --quiet --prefix "$copy/conda" --channel conda-forge postgresql
}

installed && exit
copied && exit
for source in from_debian from_conda; do
    rm -rf "$copy"
    mkdir -p "$copy"
    (umask 022 && "$source") >&2 && copied && exit
done
exit 3
