# SPDX-License-Identifier: Apache-2.0
"""The reasons and errors that a node can show in the dashboard have a Chinese translation. i18n/said.ts of the dashboard applies them."""
import json
import re
from collections.abc import Iterator
from pathlib import PurePath

from tree import Tree

TRANSLATIONS = "node/admin/dashboard/src/i18n/zh-said.json"
MODULE_TEXTS = "dashboard.json"
SOURCES = re.compile(r"(node|proto/mqtt|proto/topic|cluster/core)/.*\.(c|h|y|re)$|proto/base/padding\.h$")
# These files write for a terminal, the log, $SYS, Prometheus or another program. "Why" is translated by the codes of its findings.
NOT_SHOWN = re.compile(r"node/(import|emqx_api|app(?!/change/plan)|admin/(command|dashboard))/|node/admin/metrics/(?!expiries)|.*/command(_\w+)?\.[ch]$"
                       r"|node/backup/(backup|import_changes|origin|piece_serve|transfer_apply)\.c$|node/admin/nodes/(cluster_text|enroll_plan)\.c$"
                       r"|node/notify/admin/wording\.c$"
                       r"|node/admin/(ctl_server|everywhere|accounts/first_user|http_health|http_metrics|module_check|kit/openapi|http/http_static)\.c$"
                       r"|node/(users/device_command|admin/secrets/export_secrets|rules/admin/metrics_rules|why/why_(judge|findings|rules))\.c$"
                       r"|node/(watch/(trace|sys)\.[ch]|io/ws_upgrade\.c|rules/sql/(events|case)\.c|rules/connectors/influx_refusal\.c)$")
# The strings in these calls, in these macros and in tables of these types are help texts, or are not for people.
CALLS = re.compile(r"\b(LOG|log_line|CHECK|_Static_assert|static_assert|json_pack|f?printf|fputs|str(case)?str|strn?cmp"
                   r"|exposition_\w+|API_\w+|\w*KEYS?|\w+_FIELDS|call_fail)$")
TABLES = re.compile(r"struct (admin_module|alarm_help|api_field|api_route|api_shape|command|ctl_listing|metric|schema_key|rule_function"
                    r"|setting_section)\b[^(=]*="
                    r"|#define \w*(FIELDS|CALLS|COLUMNS)\b")
NOT_PROSE = re.compile(r'covey [a-z]+( key)?$|[A-Z]{3,} [^ ]*(,| =|\(|/mqtt)|[A-Z][\w-]+: \w+/|\{\\"|def |GET, |deny all|(Client|Server) Key$')
STRING = r'"(?:\\.|[^"\\\n])*"'
GAP = r"(?:\s|\\\n)*"
TOKEN = re.compile(rf"/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\\n])+'|(?P<string>{STRING}(?:{GAP}(?:(?:[a-z]+|\w+_\w+|PRI\w+) {GAP})?{STRING})*)|[();]|\n\n", re.S)
WORD = re.compile(r"(?:^| )[A-Za-z']{2,}(?=[ ,:;.]|$)")
CONVERSION = re.compile(r"%[-#0-9.*]*(?:ll|l|z)?[sducxXfg]")


def normal(text: str) -> str:
    """A sentence as a key of TRANSLATIONS: each conversion of printf is %s, and it has no name of a field before it."""
    text = CONVERSION.sub("%s", re.sub(r'\\(["\\\'])', r"\1", text.replace("\\n", ""))).replace("%%", "%")
    return re.sub(r"^([\w.%\[\]]+(\(\))?: )+", "", text).strip(" ,;:").removesuffix(".")


def sentences(source: str) -> Iterator[tuple[int, str]]:
    """Yields the strings of a C source that have two words, with their lines. A macro within a string counts as a conversion."""
    calls: list[int] = []       # the open parentheses
    statement = 0
    for m in TOKEN.finditer(source):
        if m[0] == "(":
            calls.append(m.start())
        elif m[0] == ")":
            calls = calls[:-1]
        elif m[0] in (";", "\n\n"):
            statement = m.end()
        elif m["string"] and " " in m["string"]:
            whole = "".join(part[1:-1] if part[0] == '"' else "%s" for part in re.findall(rf"{STRING}|\w+", m["string"]))
            text = normal(whole)
            if len(WORD.findall(text)) < 2 or NOT_PROSE.match(whole) or any(CALLS.search(source[max(0, at - 40):at]) for at in calls):
                continue
            if not TABLES.search(source, statement, m.start()):
                yield source.count("\n", 0, m.start()) + 1, text


def translations_place(tree: Tree, source: str) -> str:
    """Where the Chinese of a source's sentences belongs: in the folder of its module, or else in the dashboard."""
    for folder in PurePath(source).parents:
        build = f"{folder}/CMakeLists.txt"
        if build in tree.files and re.search(r"^covey_module\(", tree.text(build), re.M):
            return f'"sentences" of {folder}/{MODULE_TEXTS}'
    return TRANSLATIONS


def messages_are_translated(tree: Tree) -> Iterator[str]:
    tables: dict[str, dict[str, str]] = {}
    for name in tree.named(TRANSLATIONS, f"/{MODULE_TEXTS}"):
        try:
            if name.startswith("node/"):
                texts = json.loads(tree.text(name))
                tables[name] = texts if name == TRANSLATIONS else texts.get("sentences", {})
        except json.JSONDecodeError as error:
            yield f"{name}:{error.lineno}: {error.msg}"
            return
    sources = [name for name in tree.files if SOURCES.match(name) and not NOT_SHOWN.match(name)]
    said = set()
    for name in sources:
        for line, text in sentences(tree.text(name)):
            said.add(text)
            if not any(text in table for table in tables.values()):
                yield f"{name}:{line}: add {json.dumps(text)} to {translations_place(tree, name)}"
    for name, table in tables.items():
        for english, chinese in table.items():
            if english not in said:
                yield f"{name}: no source says {json.dumps(english)} any more"
            elif english.count("%s") != len(re.findall(r"%(\d\$)?[sS]", chinese)) or not re.search("[\u4e00-\u9fff]", chinese):
                yield f"{name}: {json.dumps(english)} needs a Chinese text with as many %s"
