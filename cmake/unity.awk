# SPDX-License-Identifier: Apache-2.0
#
# Divides the sources of each target into batches that can be compiled as one translation unit (CoveyUnity.cmake).
# Reads lines "TARGET SOURCE...", and prints such a line for each batch of two or more, in which each source is followed
# by the names of its macros. Paths are relative to the top of the tree, which is the working directory.
#
# Two files conflict if both declare the same name at file scope. No batch has two such files, among its sources or
# the headers that they include. The scanner relies on clang-format: a declaration begins in the first column.
# A source that has its own send(), or another name of the C library, is in no batch.

BEGIN {
    BATCH_LINES_MAX = 4000 # more would save little, and leave cores idle
    while ((getline line <ENVIRON["LIBC_DECLARATIONS"]) > 0)
        if (match(line, /[a-z0-9_]+ ?\(/) && split(substr(line, RSTART), words, /[ (]/))
            is_in_libc[words[1]]
}

# Records that a file conflicts with each of a list of others.
function conflicts_add(file, list,    others, n) {
    for (n = split(list, others); n; n--) {
        conflicts[file] = conflicts[file] " " others[n]
        conflicts[others[n]] = conflicts[others[n]] " " file
    }
}

function declare(file, name) {
    if (name in is_in_libc)
        is_alone[file]
    conflicts_add(file, declarers[name])
    declarers[name] = declarers[name] " " file
}

# A struct that is only mentioned conflicts with no other struct, but with an enum of its name.
function declare_tag(file, kind, name) {
    conflicts_add(file, taggers[kind == "enum" ? "struct" : "enum", name])
    taggers[kind, name] = taggers[kind, name] " " file
}

# Declares the last word of each part of "a = 1, *b, c[2]".
function declare_list(file, text,    parts, n) {
    for (n = split(text, parts, ","); n; n--) {
        sub(/ *[=;[].*/, "", parts[n])
        if (match(parts[n], /[A-Za-z_][A-Za-z0-9_]* *$/)) {
            parts[n] = substr(parts[n], RSTART)
            sub(/ +$/, "", parts[n])
            declare(file, parts[n])
        }
    }
}

function scan_directive(file, line,    words) {
    split(line, words, /[ ("]+/)
    if (line ~ /^#include "/)
        includes[file] = includes[file] " " words[2]
    # A macro ahead of an include may configure that header, which a batch reads only once.
    if (words[1] == "#pragma" || (words[1] == "#include" && macros[file] != ""))
        is_alone[file]
    if (words[1] == "#define" && words[2] != "X") { # an X macro is undefined after its use
        declare(file, words[2])
        macros[file] = macros[file] " " words[2]
    }
}

function scan_declaration(file, line,    words) {
    gsub(/__attribute__\(\([^)]*\)+|(_A|a)lignas\([^)]*\)|_Atomic\([^)]*\)|"[^"]*"/, "", line)
    sub(/^ +/, "", line)
    if (match(line, /(struct|union|enum) [a-z0-9_]+( [{]|;)/)) {
        split(substr(line, RSTART), words, /[ ;]/)
        declare_tag(file, words[1], words[2])
        if (words[3] == "{")
            declare(file, "tag " words[2])
        return
    }
    if (match(line, /^[A-Z_]+\([a-z0-9_]+/)) { # a macro, which may define its first argument
        split(line, words, /[(,)]/)
        declare(file, words[2])
        return
    }
    # A source's external names are declared by a header.
    if (file ~ /\.c$/ ? line !~ /^(static|typedef|[}]) / : line ~ /^(_S|s)tatic_assert/)
        return
    sub(/ \(\*/, " ", line) # a pointer to a function
    gsub(/= [^,;]*[{][^}]*[}]?/, "=", line)
    if (line ~ /^[^=({]*[{]/)
        return
    sub(/[()].*/, "", line)
    declare_list(file, line)
}

function scan(file,    line, is_in_enum, headers, n) {
    if (file in lines)
        return
    for (lines[file] = 0; (getline line <file) > 0; lines[file]++) {
        sub(/^\[\[[^]]*\]\] /, "", line) # an attribute
        if (line ~ /^#/) {
            scan_directive(file, line)
        } else if (is_in_enum || line ~ /^([A-Za-z_]|[}] )/) {
            gsub(/\/\*[^*]*(\*\/|$)|^ +\*.*/, "", line)
            if (line ~ /^[^ ]/)
                scan_declaration(file, line)
            if (sub(/^enum [a-z0-9_ ]*[{]/, "", line) || is_in_enum) {
                is_in_enum = !sub(/[}].*/, "", line)
                declare_list(file, line)
            }
        }
    }
    close(file)
    for (n = split(includes[file], headers); n; n--)
        scan(headers[n])
}

# Adds a file, and all that it includes, to the set `files`.
function files_add(file, files,    headers, n) {
    if (file in files)
        return
    files[file]
    for (n = split(includes[file], headers); n; n--)
        files_add(headers[n], files)
}

function is_compatible(batch, files,    file, others, n) {
    for (file in files)
        for (n = split(conflicts[file], others); n; n--)
            if ((batch, others[n]) in is_in_batch && !(others[n] in files))
                return 0
    return 1
}

# Puts a source into the first batch from this one on that can take it.
function place(source, batch,    files, file) {
    split("", files)
    files_add(source, files)
    while (batch_lines[batch] >= BATCH_LINES_MAX || !is_compatible(batch, files))
        batch++
    for (file in files)
        is_in_batch[batch, file]
    batch_lines[batch] += lines[source]
    batch_sources[batch] = batch_sources[batch] " " source macros[source]
}

{
    for (i = 2; i <= NF; i++) {
        scan($i)
        if (!($i in is_alone))
            place($i, printed + 1)
    }
    while ((printed + 1) in batch_sources)
        if (batch_sources[++printed] ~ /\.c .*\.c/)
            print $1 batch_sources[printed]
}
