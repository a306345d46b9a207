# SPDX-License-Identifier: Apache-2.0
"""Checks that ask the compilers and what they have built."""
import functools
import glob
import os
import re
import shlex
import shutil
import subprocess
import tempfile

import compile_commands
import passed
from tree import Tree

BUILDS = ("release", "dev", "asan")
CLANG = "clang-22"
LEADING_INCLUDE = re.compile(r'(?>\s+|/\*.*?\*/|//[^\n]*)*#include "([^"]+)"', re.S)

# Folders without I/O, clock, threads and randomness of their own.
PURE = (
    "cluster/core",
    "cluster/raft",
    "node/auth",
    "node/change",
    "node/core",
    "node/rules/editor",
    "node/rules/engine",
    "node/features",
    "node/fleet/judge",
    "node/import",
    "node/kit",
    "node/limits",
    "node/presence",
    "node/mesh",
    "node/notify",
    "node/replication",
    "node/plugins/hooks",
    "node/retry",
    "node/rights",
    "node/route",
    "node/rules/sql",
    "node/tables",
    "node/watch",
    "proto/base",
    "proto/mqtt",
    "proto/record",
    "proto/rpc",
    "proto/shard",
    "proto/topic",
)
# What they may not call: sockets and files, clocks, randomness, threads, and the libraries that have these.
IMPURE = re.compile(r"""^_*(
    socket|socketpair|bind|listen|accept4?|connect|shutdown|(get|set)sockopt|getaddrinfo|gethostby\w*|
    read|readv|pread\w*|write|writev|pwrite\w*|send|sendto|sendmsg|sendmmsg|recv|recvfrom|recvmsg|recvmmsg|
    open|openat|open64|openat64|creat|close|dup[23]?|pipe2?|ioctl|fcntl(64)?|fsync|fdatasync|sync|syncfs|ftruncate(64)?|
    rename\w*|unlink\w*|mkdir\w*|rmdir|opendir|readdir\w*|f?stat\w*|mmap(64)?|munmap|mprotect|
    poll|ppoll|select|pselect|epoll_\w+|eventfd|timerfd_\w+|signalfd|
    fopen\w*|fdopen|freopen|fread|fwrite|fclose|fgets|fputs|fputc|puts|putchar|putc|printf|fprintf|vprintf|vfprintf|
    dprintf|vdprintf|perror|getline|syslog|(__)?(f|v|vf|d)?printf_chk|
    time|clock|clock_\w+|gettimeofday|times|nanosleep|usleep|sleep|alarm|setitimer|timer_\w+|
    rand|rand_r|srand|random|srandom|drand48|[lm]rand48|getrandom|getentropy|arc4random\w*|randombytes\w*|
    getenv|secure_getenv|setenv|getpid|fork|vfork|exec\w+|posix_spawn\w*|waitpid|kill|raise|sigaction|signal|
    pthread_\w+|thrd_\w+|mtx_\w+|cnd_\w+|sem_\w+|urcu_\w+|rcu_\w+|
    event_\w+|evbuffer_\w+|evutil_\w+|evconn\w+|bufferevent_\w+|mdb_\w+|SSL_\w+|RAND_\w+
)$""", re.X)
# (folder, object) -> what it may call all the same, and why.
EXEMPT = {
    # The last words before abort().
    ("proto/base", "check.c.o"): {"fprintf", "fputs", "fwrite", "dprintf", "__fprintf_chk"},
}


def build_folder(tree):
    """The folder of a finished build, preferably the release: what is shipped is what is looked at."""
    chosen = os.environ.get("COVEY_BUILD")
    for folder in [chosen] if chosen else [tree.path(f"build/{b}") for b in BUILDS]:
        if os.path.exists(os.path.join(folder, "compile_commands.json")):
            return folder
    return None


def pure_cores(tree):
    folder = build_folder(tree)
    if folder is None:
        yield "nothing is built: cmake --workflow --preset release"
        return
    for pure in PURE:
        sources = [p for p in tree.c_files if p.endswith(".c") and os.path.dirname(p) == pure]
        archives = glob.glob(os.path.join(folder, pure, "*.a"))
        if sources and not archives:
            yield f"{pure}: no archive in {os.path.relpath(folder, tree.root)}"
        for archive in archives:
            yield from impure_calls(pure, archive)


def impure_calls(folder, archive):
    listing = subprocess.run(["nm", "-u", archive], capture_output=True, text=True, check=True).stdout
    member = ""
    for line in listing.split("\n"):
        line = line.strip()
        if line.endswith(":"):
            member = line[:-1]
        elif line:
            symbol = line.split()[-1].split("@")[0]
            if IMPURE.match(symbol) and symbol not in EXEMPT.get((folder, member), ()):
                yield f"{folder}: {member} calls {symbol}()"


@functools.lru_cache(maxsize=None)
def compile_flags(tree):
    """Definitions and include folders that the build uses; without a build, the tree itself."""
    flags = [f"-I{tree.root}", "-D_GNU_SOURCE"]
    folder = build_folder(tree)
    if folder:
        for entry in compile_commands.entries(tree.root, folder):
            found = re.findall(r"(-isystem \S+|-I\S+|-DCOVEY_VERSION=\S+)", entry["command"])
            for flag in (f.replace("\\", "") for f in found):
                flags += [p for p in flag.split() if flag not in flags] if flag.startswith("-I") else flag.split()
    return list(dict.fromkeys(flags)) if "-isystem" not in flags else _unique_pairs(flags)


def _unique_pairs(flags):
    """Drops what is there twice, keeping "-isystem folder" together."""
    joined, at = [], 0
    while at < len(flags):
        step = 2 if flags[at] == "-isystem" else 1
        joined.append(tuple(flags[at:at + step]))
        at += step
    return [word for group in dict.fromkeys(joined) for word in group]


@functools.lru_cache(maxsize=None)
def system_headers_changed_ns() -> int:
    """Installing a header changes the time of its folder."""
    return max(os.stat(folder).st_mtime_ns for top in ("/usr/include", "/usr/local/include") for folder, _, _ in os.walk(top))


@functools.lru_cache(maxsize=None)
def tool_inputs(tree: Tree, program: str) -> str:
    """Changes with the program, and with the way in which this file calls it."""
    return f"{os.stat(shutil.which(program) or program).st_mtime_ns} {tree.digest(__file__)}"


@functools.lru_cache(maxsize=None)
def headers_named(tree: Tree, path: str) -> list[str]:
    """The files that an include of this path may mean: one of the tree, or else generated ones."""
    if os.path.isfile(tree.path(path)):
        return [path]
    folders = [flag.removeprefix("-I") for flag in compile_flags(tree) if flag.startswith(("-I", "/"))]
    return [header for folder in folders if os.path.isfile(header := os.path.join(folder, path))]


def compiler_inputs(tree: Tree, name: str, command: str) -> str:
    """All that the compilation of a file depends on, the same in every clone."""
    names, seen = [name], {name}
    for known in names:
        for _, path in tree.includes(known):
            if path not in seen:
                seen.add(path)
                names += headers_named(tree, path)
    portable = re.sub(r" -o \S+", "", command).replace(tree.root, ".")
    return f"{portable} {tool_inputs(tree, command.split()[0])} {system_headers_changed_ns()} {' '.join(map(tree.digest, names))}"


def first_error(output: str) -> str:
    return next((line for line in output.split("\n") if "error:" in line), output[:300])


def compile_alone(command, scratch, names):
    """{header: its first error}. Each is a unit of its own."""
    sources = [os.path.join(scratch, f"{name.replace('/', '-')}.c") for name in names]
    for name, source in zip(names, sources):
        with open(source, "w", encoding="utf-8") as file:
            # Twice: the guard works. The extern keeps the unit from being empty.
            file.write(f'#include "{name}"\n#include "{name}"\nextern int tidy_unused;\n')
    words = [*command, sources[0]]
    if command[0] == CLANG:   # it takes longer to start than to read a header, and its front end takes many files
        words = shlex.split(subprocess.run([*words, "-###"], capture_output=True, text=True, check=True).stderr.splitlines()[-1])
    result = subprocess.run([*words, *sources[1:]], capture_output=True, text=True, check=False)
    if not result.returncode:
        return {}
    if len(names) > 1:
        return {name: error for one in names for name, error in compile_alone(command, scratch, [one]).items()}
    return {names[0]: first_error(result.stderr)}


def leading_headers(tree):
    """The headers with which a source file of the build begins: they are compiled alone when that source is."""
    folder = build_folder(tree)
    if not folder:
        return set()
    built = {os.path.relpath(entry["file"], tree.root) for entry in compile_commands.entries(tree.root, folder)}
    firsts = (LEADING_INCLUDE.match(tree.text(name)) for name in built & set(tree.c_files))
    return {first[1] for first in firsts if first}


def headers_compile_alone(tree):
    """Clang reads every header. Gcc, which the build uses, reads those that the build does not compile alone."""
    # Most generated or inline code is allowed to be unused; everything else is an error.
    flags = ["-std=c23", "-fsyntax-only", "-Wall", "-Wextra", "-Werror", "-Wno-unused-function", *compile_flags(tree)]
    compilers = [c for c in ("gcc", CLANG) if shutil.which(c)]
    if len(compilers) < 2:
        yield f"gcc and {CLANG} are needed"
    for compiler in compilers:
        skipped = leading_headers(tree) if compiler == "gcc" else ()
        names, command = [name for name in tree.headers if name not in skipped], [compiler, *flags]
        with tempfile.TemporaryDirectory() as scratch:
            errors = passed.problems(tree, compiler, names, functools.partial(compiler_inputs, command=" ".join(command)),
                                     functools.partial(compile_alone, command, scratch), 30)
        yield from (f"{name} with {compiler}: {error}" for name, error in errors.items())


def sources_compile_alone(tree):
    """In a unity build a source may use what only its neighbour includes, and -Wshadow is off. The preset dev would then fail."""
    folder = build_folder(tree)
    entries = {os.path.relpath(entry["file"], tree.root): entry
               for entry in (compile_commands.entries(tree.root, folder) if folder else ()) if "batch" in entry}

    def check(names):
        entry = entries[names[0]]
        words = [word for word in shlex.split(entry["command"]) if word != "-w"]
        result = subprocess.run([*words, "-fsyntax-only", "-Werror"], cwd=entry["directory"], capture_output=True, text=True, check=False)
        return {names[0]: first_error(result.stderr)} if result.returncode else {}
    errors = passed.problems(tree, "cc", entries, lambda state, name: compiler_inputs(state, name, entries[name]["command"]), check, 1)
    yield from (f"{name}: {error}" for name, error in errors.items())


def formatted(tree):
    """As clang-format 14 would have it, Debian 12's: others format in slightly other ways."""
    program = shutil.which("clang-format-14") or shutil.which("clang-format")
    if not program:
        yield "clang-format is needed"
        return

    def check(names):
        result = subprocess.run([program, "--dry-run", "-Werror", *names], cwd=tree.root, capture_output=True, text=True,
                                check=False)
        # One line a file is enough, the first: `clang-format -i` does the rest.
        places = reversed(re.findall(r"^(\S+):(\d+):\d+: error: ", result.stderr, re.M))
        found = {name: f"{name}:{line}: not formatted (clang-format -i {name})" for name, line in places}
        return found or dict.fromkeys(names if result.returncode else [], result.stderr[:300])
    styles = tree.named(".clang-format")

    def inputs(state: Tree, name: str) -> str:
        return " ".join([tool_inputs(state, program), *styles, *map(state.digest, [name, *styles])])
    problems = passed.problems(tree, program, tree.c_files, inputs, check, 50)
    yield from sorted(set(problems.values()))
