# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# How deploy/quickstart gets its program: it checks the system, installs packages and builds. Sets covey to the program's path.
: "${root:?}" "${data:?}" "${log:?}" "${program?}" "${is_cluster?}"

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }
# A system with an older glibc than Debian 12 also has a libcurl that is too old, unless somebody has added one.
is_too_old() {
    glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null) || return
    ! printf '%s\n' 2.36 "${glibc#* }" | sort -CV && ! pkg-config --atleast-version=7.87 libcurl 2>/dev/null
}

built=$root/build/release is_bundled=''
covey=$built/covey stamp=$built/stamp.so
if [ -n "$program" ]; then
    covey=$(realpath -s "$program")
    stamp=$(dirname "$covey")/stamp.so
elif is_too_old; then
    built=$root/build/bundle/cmake is_bundled=yes
    covey=$root/build/bundle/covey/bin/covey stamp=$root/build/bundle/covey/plugins/stamp.so
fi
raft=$root/build/raft # libraft from its source, where the distribution has no suitable package

# HOSTTYPE is that of the system's programs: a 32-bit Raspberry Pi OS may have a 64-bit kernel.
system_check() {
    local hint="Nothing was installed. See \"Which systems does it run on?\" in docs/guide/install.md."
    [[ $OSTYPE = linux* && $OSTYPE != *musl* ]] || fail "Covey needs Linux with glibc; this is $OSTYPE. Use the image." "$hint"
    [[ $HOSTTYPE = *64* ]] || fail "Covey needs a 64-bit system, amd64 or arm64; this is $HOSTTYPE." "$hint"
    [ -z "$is_bundled" ] || has_apt ||
        fail "This system ($glibc) is too old to build Covey, and has no apt. Use the image or a portable package." "$hint"
}

# Shows the time and the last line of the log until its input ends: in place on a terminal, else every 15 seconds.
progress() {
    local since=$SECONDS line
    while read -rt 1 || [ $? -gt 128 ]; do
        printf -v line '%4d s  %.68s' $((SECONDS - since)) "$(tail -n 1 "$log" | tr -cd '[:print:]')"
        if [ -t 1 ]; then
            printf '\r\033[K%s\r' "$line"
        elif [ $((SECONDS - since)) -ge $((${shown:-0} + 15)) ]; then
            say "$line"
            shown=$((SECONDS - since))
        fi
    done
    [ ! -t 1 ] || printf '\033[K'
}
with_progress() { # COMMAND...
    local pipe pid status=0
    exec {pipe}> >(progress)
    pid=$!
    "$@" {pipe}>&- </dev/null || status=$?
    exec {pipe}>&-
    wait "$pid" || true
    return $status
}
logged() { "$@" >>"$log" 2>&1; }

packages() { "$root/deploy/packages/install" --log "$log" "$@"; }
with_compiler() { "$root/deploy/packages/toolchain" --only cc,cmake "$@"; }

build_run() { # COMMAND...
    local since=$SECONDS
    with_progress logged "$@" || { tail -n 20 "$log" >&2; fail "" "The build failed. All of the output is in $log"; }
    say "Built in $((SECONDS - since)) s."
}

# A single node needs no libraft.
raft_build() {
    say "Building libraft from its source: this system has no suitable package."
    with_progress logged with_compiler "$root/deploy/packages/raft-source" "$raft" && return
    tail -n 2 "$log" | sed 's/^/  /'
    [ -z "$is_cluster" ] || fail "A cluster needs libraft. All of the output is in $log"
    say "Without libraft this covey runs as a single node only. See $log"
}
is_built() {
    [ -x "$covey" ] && { [ -z "$is_cluster" ] || grep -qs 'libraft\.a' "$built/build.ninja"; } &&
        ninja -C "$built" -n covey 2>/dev/null | grep -q 'no work to do'
}
native_provide() {
    local has_raft=''
    [ ! -e "$raft/lib/libraft.a" ] || has_raft=yes
    is_built || with_compiler true # before anything is installed
    if has_apt; then
        with_progress packages build features try
        [ -n "$has_raft" ] || ! with_progress logged packages --only-packages raft || has_raft=yes
    fi
    ! is_built || return 0
    with_compiler "$root/deploy/packages/check" build try
    [ -n "$has_raft" ] || raft_build
    if [ -x "$covey" ]; then
        say "Building what has changed."
    else
        say "Building Covey on $(nproc) cores. Two idle ones of a server need about two minutes."
    fi
    build_run "$root/deploy/quickstart.d/compile" "$built" "$raft"
}

# Only root can ask ninja in the chroot, so the times of the sources decide. The program has the path of its loader in
# it, and does not start once the clone has been moved.
is_bundle_built() {
    "$covey" version &>/dev/null &&
        [ -z "$(cd "$root" && find CMakeLists.txt cmake proto storage cluster node sdk -name node_modules -prune -o -newer "$covey" -print -quit)" ]
}
bundle_provide() {
    local lists=(bootstrap bundle try) list names=()
    ! is_bundle_built || return 0
    for list in "${lists[@]}"; do
        mapfile -t -O ${#names[@]} names < <(sed 's/ *#.*//; /^$/d' "$root/deploy/packages/$list.txt")
    done
    say "The libraries of this system ($glibc) are too old for Covey. So it is built in a Debian 12 of its own, and"
    say "keeps the libraries of that. What will be installed, unless it is there:"
    say "  on this system: ${names[*]}"
    say "  in $root/build/chroot: Debian 12, about 0.6 GB"
    say "  in $root/build/toolchain: GCC, CMake and Node.js from conda-forge, about 0.8 GB"
    [ "$(id -u)" = 0 ] || fail "That needs root. Nothing was installed."
    "$root/deploy/packages/toolchain" --own true
    with_progress packages "${lists[@]}"
    say "Building Covey on $(nproc) cores. The first time takes several minutes."
    build_run "$root/deploy/chroot" bookworm "$(dpkg --print-architecture)" deploy/quickstart.d/bundle "$root"
}

has_dashboard() { [ -n "$program" ] || ! grep -q '^COVEY_DASHBOARD:[A-Z]*=OFF' "$built/CMakeCache.txt"; }
program_provide() {
    if [ -n "$is_bundled" ]; then bundle_provide; else native_provide; fi
    ! has_dashboard || return 0
    say "This covey has no dashboard: that could not be built. The broker, covey ctl and the HTTP API work."
    [ ! -s "$built/dashboard.log" ] || tail -n 3 "$built/dashboard.log" | sed 's/^/  /'
    say "To try again: rm ${covey#"$root"/} && deploy/quickstart"
}

# A program that --program names may have no example plugin beside it. Others may not write where plugins are.
plugin_provide() ( # FOLDER
    umask 022
    mkdir -p "$1"
    logged install -m 0644 "$stamp" "$1/" || logged cc -shared -fPIC -O2 -o "$1/stamp.so" "$root/sdk/stamp.c"
)
