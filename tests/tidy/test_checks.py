# SPDX-License-Identifier: Apache-2.0
"""The checks checked: each finds the violation that is put into a small tree, and nothing in the tree without it."""
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from unittest import mock

import checks_build
import passed
from tree import Tree

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SPDX = "/* SPDX-License-Identifier: Apache-2.0 */\n"
GOOD = {
    "CMakeLists.txt": "add_subdirectory(proto)\n",
    "proto/base/CMakeLists.txt": "covey_library(NAME proto_base SOURCES a.c)\n",
    "proto/base/a.h": SPDX + "#ifndef A_H\n#define A_H\n\n/* [MQTT-1.1.1-1, -2] */\nint a(int x);\n\n#endif\n",
    "proto/base/a.c": SPDX + '#include "proto/base/a.h"\n\nint a(int x)\n{\n    return x + 1; /* not strcpy( */\n}\n',
    "proto/mqtt/CMakeLists.txt": "covey_library(NAME proto_mqtt SOURCES m.c DEPS proto_base)\n",
    "proto/mqtt/m.c": SPDX + '#include "proto/base/a.h"\n\nint m(void);\nint m(void)\n{\n    return a(2);\n}\n',
    "tests/conformance/statements.tsv": "id\ttext\tproof\nMQTT-1.1.1-1\tx\t\nMQTT-1.1.1-2\ty\tby hand\n",
    "tests/conformance/test_a.py": '# SPDX-License-Identifier: Apache-2.0\n@statement("MQTT-1.1.1-1")\n',
    "tests/tidy/include_table.txt": "proto/base:\nproto/mqtt: proto/base\n",
    "README.md": "See [the code](proto/base/a.h).\n",
}
CONFIGURATION = {"deploy/covey.yaml": "mqtt:\n  # Clients.\n  #max_packet_size: 1MB\n"}
PROGRAM = {"node/app/cli/cli_command.c": SPDX + 'struct c c[] = {\n    {"ctl", NULL, "", "x"},\n};\n',
           "node/admin/command/command_bans.c": SPDX + 'struct c c[] = {{"ban", "add", "", "x"}};\n'}
SAID = "node/admin/dashboard/src/i18n/zh-said.json"
HELP = "node/admin/dashboard/src/manual/help.json"
LONG_BODY = "int f(void);\nint f(void)\n{\n" + "    a(1);\n" * 70 + "    return 0;\n}\n"

# check -> [(file, its text, what the problem must say)]; or several files at once: ({file: text}, "", ...)
BAD = {
    "licensed": [("proto/base/b.c", "int b;\n", "first line"), ("tests/x.py", "pass\n", "no line")],
    "file_sizes": [("proto/base/b.c", SPDX + "int b;\n" * 501, "502 lines"),
                   ("proto/base/c.c", SPDX + "int b;\n" * 801, "any reason"),
                   ("tests/tidy/long_files.txt", "600 proto/base/a.c\n", "short enough")],
    "messages_are_translated": [("node/a.c", SPDX + 'void f(void)\n{\n    api_fail(c, "who: at most "\n"%u names.");\n}\n', 'a.c:4: add "at most %s names"'),
                                (SAID, '{"It is gone": "\\u6ca1\\u6709"}', "no source says"),
                                ({"node/bell/CMakeLists.txt": "covey_module(NAME node_bell)\n", "node/bell/io/a.c": SPDX + 'char *a = "it rings";\n'}, "",
                                 'add "it rings" to "sentences" of node/bell/dashboard.json'),
                                ("node/bell/dashboard.json", '{"sentences": {"It is gone": "\\u6ca1"}}', "bell/dashboard.json: no source says"),
                                ("node/bell/dashboard.json", "{", "bell/dashboard.json:1: Expecting"),
                                ({"node/a.c": SPDX + 'char *a = "at most %d names";\n', SAID: '{"at most %s names": "\\u6700\\u591a"}'}, "", "as many %s")],
    "rows_are_listed": [("node/a/module.c", SPDX + "const struct admin_module bell_module = {0};\n", "module.c:2: X(bell) is not in node/app/modules.c"),
                        ("node/a/a.c", SPDX + "const struct alarm_help bell_alarms[] = {{0}};\n", "a.c:2: no module lists bell_alarms"),
                        ("node/a/a.c", SPDX + "const struct api_route bell_routes[] = {{0}};\n", "a.c:2: no module lists bell_routes")],
    "alarms_are_raised": [("node/a/a.c", SPDX + 'enum { ALARM_BELL };\nconst struct alarm_help a[] = {[ALARM_BELL] = {"x"}};\n',
                           "a.c:3: nothing raises ALARM_BELL")],
    "function_sizes": [("proto/base/b.c", SPDX + LONG_BODY, "f() has 74 lines")],
    "banned_functions": [("proto/base/b.c", SPDX + "void f(char *a, char *b)\n{\n    strcpy(a, b);\n}\n", "b.c:4: strcpy()")],
    "no_struct_typedefs": [("proto/base/b.h", SPDX + "typedef struct b b_t;\n", "b.h:2")],
    "no_preprocessor_in_functions": [("proto/base/b.c", SPDX + "int f(void)\n{\n#ifdef X\n    g();\n#endif\n}\n",
                                      "b.c:4: #ifdef X inside f()")],
    "include_table": [("proto/base/b.c", SPDX + '#include "proto/mqtt/m.h"\n', "proto/base may not include"),
                      ("proto/base/b.c", SPDX + '#include "a.h"\n', "not a path from the top"),
                      ("proto/new/b.c", SPDX, "not in the include table")],
    "library_table": [("proto/base/CMakeLists.txt", "covey_library(NAME proto_base SOURCES a.c DEPS proto_mqtt)\n",
                       "proto/base may not link proto_mqtt")],
    "table_has_no_circle": [("tests/tidy/include_table.txt", "proto/base: proto/mqtt\nproto/mqtt: proto/base\n",
                             "each other")],
    "statements_cited": [("proto/base/b.h", SPDX + "/* [MQTT-9.9.9-9] */\n", "is not in"),
                         ("tests/conformance/test_a.py", "", "no test proves MQTT-1.1.1-1")],
    "no_foreign_words": [("proto/base/b.h", SPDX + "/* TO" "DO */\n", "does not belong"),
                         ("docs/a.md", "see /wo" "rk/main\n", "docs/a.md:1")],
    "lock_files_name_no_hosts": [("tests/x/package-lock.json", '{\n"resolved": "https://x"\n}\n', ":2: names where")],
    "text_is_clean": [("docs/a.txt", "a \n", "white space"), ("docs/a.md", "a", "no newline"),
                      ("proto/base/b.h", SPDX + "\tint b;\n", "a tab")],
    "hostile_inputs_are_tested": [("docs/reference/hostile-input.md", "| 7 | x | y |\n", "no test of input 7"),
                                  ({"docs/reference/hostile-input.md": "| 7 | x | y |\n",
                                    "tests/e2e/test_a.py": "def test_row_07_x():\n    pass\ndef test_row_08_x():\n"}, "",
                                   "no input of test_row_08_x")],
    "pages_fit_a_reader": [("docs/a.md", "a " * 61 + "\n", "docs/a.md:1: 122 characters"),
                           ("docs/a.md", "|" + "a" * 300 + "\n", "301 characters"),
                           ("docs/reference/cli.md", "a " * 61 + "\n", "122 characters"),
                           ("docs/a.md", "a\n" * 201, "202 lines"), ("docs/internals/decisions/1.md", "a\n" * 81, "82 lines")],
    "keys_exist": [({**CONFIGURATION, "docs/a.md": "`mqtt.max_clients`\n"}, "", "no key mqtt.max_clients"),
                   ({**CONFIGURATION, "docs/a.md": "`COVEY_MQTT__MAX=1`\n"}, "", "no key mqtt.max"),
                   ({**CONFIGURATION, "docs/a.md": "```yaml\nmqtt: {limit: 1}\n```\n"}, "", "no key mqtt.limit")],
    "commands_exist": [({**PROGRAM, "docs/a.md": "`covey begin`\n"}, "", "no command covey begin"),
                       ({**PROGRAM, "docs/a.md": "```sh\ncovey ctl ban off x\n```\n"}, "", "no command covey ctl ban off")],
    "pages_are_listed": [({"docs/README.md": "[A](a.md)\n", "docs/a.md": "a\n", "docs/b/c.md": "c\n"}, "", "docs/b/c.md is not"),
                         ({"docs/internals/decisions/README.md": "a\n", "docs/internals/decisions/1.md": "a\n"}, "", "1.md is not")],
    "source_paths_exist": [("docs/a.md", "`proto/base/a.h`, `proto/base/z.h`\n", "no proto/base/z.h"),
                           ("docs/a.md", "`base/a.h`, `mqtt/z_*.c`\n", "no mqtt/z_*.c"),
                           ("docs/a.md", "```sh\nls proto/bas\n```\n", "no proto/bas")],
    "folder_sizes": [({f"node/a/{i}.c": SPDX for i in range(61)}, "", "node/a: 61 sources"),
                     ("tests/tidy/rooms.txt", "files node/a 70\n", "take out files node/a")],
    "file_circles": [({f"node/a/{i}.c": SPDX + f'#include "node/a/{(i + 1) % 7}.h"\n' for i in range(7)}, "",
                      "node/a: 7 files that use each other"),
                     ("tests/tidy/rooms.txt", "circle node/a 9\n", "take out circle node/a")],
    "comments_stand_alone": [("proto/base/b.h", SPDX + "\n/* As b_gone() does. */\nint b;\n", "b.h:3: there is no b_gone()"),
                             ("proto/base/b.h", SPDX + "\n/* One. */\n/* Two. */\nint b;\n", "b.h:3: two comments")],
    "links_lead_somewhere": [("docs/a.md", "[x](b.md)\n", "no b.md"), ("docs/a.md", "# B c\n[x](#b-d)\n", "no heading #b-d")],
    "help_links_lead_somewhere": [(HELP, '{"a": "a.md"}\n', "help.json:1: there is no docs/a.md"),
                                  ({HELP: '{"a": "a.md#b-d"}\n', "docs/a.md": "# B c\n"}, "", "docs/a.md has no heading #b-d")],
    "pure_cores": [("proto/base/b.c", SPDX + "#include <time.h>\nlong b(void);\nlong b(void)\n{\n    return time(0);\n}\n",
                    "proto/base: b.o calls time()")],
    "headers_compile_alone": [("proto/base/b.h", SPDX + "size_t b(void);\n", "b.h with gcc"),
                              ("proto/base/b.h", SPDX + "int b(void);\n", "c.h with clang-22"),
                              ("proto/base/b.h", SPDX + "static int b = 1;\nstruct b {\n    int b;\n};\n", "b.h with clang-22")],
    "sources_compile_alone": [("proto/mqtt/m.c", SPDX + "int m(void)\n{\n    return a(2);\n}\n", "m.c:4:12: error: implicit"),
                              ("proto/base/a.h", SPDX + "extern int x;\nint a(int);\n", "shadows a global")],
    "formatted": [("proto/base/b.c", SPDX + "int  b;\n", "b.c:2: not formatted")],
}


# Checks that remember what has passed -> more good files. They see the good tree first, and each tree twice.
REMEMBERING = {
    "formatted": {"proto/base/b.c": SPDX + "int b;\n"},
    "headers_compile_alone": {"proto/base/b.h": SPDX + "#include <stddef.h>\n",
                              "proto/base/c.h": SPDX + '#include "proto/base/b.h"\nsize_t c(void);\n'},
}


def build(root):
    """What the check of the archives looks at: each folder's objects in build/release."""
    for folder in ("proto/base", "proto/mqtt"):
        out = os.path.join(root, "build/release", folder)
        os.makedirs(out)
        sources = [n for n in os.listdir(os.path.join(root, folder)) if n.endswith(".c")]
        subprocess.run(["gcc", "-c", f"-I{root}", *(os.path.join(root, folder, n) for n in sources)], cwd=out, check=True)
        subprocess.run(["ar", "rc", "lib.a", *(n[:-1] + "o" for n in sources)], cwd=out, check=True)
    with open(os.path.join(root, "build/release/compile_commands.json"), "w", encoding="utf-8") as file:
        file.write("[]\n")


def unity_build(root: str) -> None:
    """A build that has both sources of the good tree in one batch."""
    batch = os.path.join(root, "build/release/unity/batch.c")
    entry = {"file": batch, "directory": root, "command": f"cc -I. -Wshadow -Wno-shadow -c {batch}"}
    write(root, {**GOOD, batch: '#include "proto/base/a.c"\n#include "proto/mqtt/m.c"\n', "build/release/compile_commands.json": json.dumps([entry])})


def write(root, files):
    for name, text in files.items():
        os.makedirs(os.path.dirname(os.path.join(root, name)), exist_ok=True)
        with open(os.path.join(root, name), "w", encoding="utf-8") as file:
            file.write(text)


def run(check, files):
    """What the check says of a tree of these files."""
    with tempfile.TemporaryDirectory() as root, mock.patch.dict(os.environ):
        os.environ.pop("COVEY_BUILD", None)
        os.environ["XDG_CACHE_HOME"] = os.path.join(root, "build")
        shutil.copy(os.path.join(ROOT, ".clang-format"), root)
        if check.__name__ in REMEMBERING:
            for earlier in ({**GOOD, **REMEMBERING[check.__name__]}, files):
                write(root, earlier)
                list(check(Tree(root)))
        if check.__name__ == "sources_compile_alone":
            unity_build(root)
        write(root, files)
        if check.__name__ == "pure_cores":
            build(root)
        return list(check(Tree(root)))


def cache_problems() -> Iterator[str]:
    """A source is checked once for all clones, and again after a change of what it includes, also of a generated header."""
    def is_checked(root: str, files: dict[str, str], edits: dict[str, str]) -> bool:
        write(root, {"a.c": '#include "a.h"\n', "a.h": '#include "made.h"\n', "build/made.h": "",
                     "build/compile_commands.json": json.dumps([{"file": "a.c", "command": f"cc -I{root}/build"}]), **files})
        os.environ["COVEY_BUILD"] = f"{root}/build"
        check = mock.Mock(side_effect=lambda names: write(root, edits) or {})
        passed.problems(Tree(root), "cc", ["a.c"], lambda tree, name: checks_build.compiler_inputs(tree, name, f"cc -I{root}"), check, 1)
        return check.called
    clones = [("first", {}, {}, True), ("same", {}, {}, False), ("generated", {"build/made.h": "x"}, {}, True), ("first-again", {}, {}, False),
              ("edited-meanwhile", {"a.h": "bad"}, {"a.h": "good"}, True), ("unedited", {"a.h": "bad"}, {}, True)]
    with tempfile.TemporaryDirectory() as top, mock.patch.dict(os.environ, XDG_CACHE_HOME=top):
        for clone, files, edits, expected in clones:
            if is_checked(os.path.join(top, clone), files, edits) != expected:
                yield f"the clone {clone} is {'not ' * expected}checked"


def problems(check):
    """Why the check is not good; nothing when it is."""
    name, found = check.__name__, []
    for problem in run(check, GOOD):
        found.append(f"{name} says of a good tree: {problem}")
    for path, text, want in BAD[name]:
        said = run(check, {**GOOD, **(path if isinstance(path, dict) else {path: text})})
        if not any(want in problem for problem in said):
            found.append(f"{name} does not find `{want}` in {path}: it says {said}")
    return found
