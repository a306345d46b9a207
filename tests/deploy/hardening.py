# SPDX-License-Identifier: Apache-2.0
"""Reads from an ELF file of amd64 or arm64 which protections of cmake/CoveyHardening.cmake it lacks."""
import re
from pathlib import Path

from engine import run

# Debian's static libraries bring a few of these instructions into any program, so a program needs many of them.
PROGRAM_SITES_MIN = 1000
AMD64 = {"stack protector": rb"\x64[\x48\x4c]\x8b.\x25\x28\x00\x00\x00",     # mov %fs:0x28, REGISTER
         "control-flow protection": rb"\xf3\x0f\x1e\xfa"}                    # endbr64
ARM64 = {"control-flow protection": rb"[\x3f\x5f]\x23\x03\xd5|\x5f\x24\x03\xd5"}    # paciasp, pacibsp, bti c
AMD64_STACK_PROBE = b"\x48\x81\xec\x00\x10\x00\x00\x80\x0c\x24\x00"          # sub $0x1000, %rsp; orb $0, (%rsp)
STACK_PROBES_MIN = 20


def missing(path: str, is_program: bool = True) -> list[str]:
    """The example plugin has no large stack frame and no call to fortify, so those checks are for the program."""
    elf = run("readelf", "--wide", "--file-header", "--program-headers", "--dynamic", "--dyn-syms", path, env={"LC_ALL": "C", "PATH": "/usr/bin"}).stdout
    content, is_amd64 = Path(path).read_bytes(), "X86-64" in elf
    has = {"position independence": re.search(r"Type: +DYN", elf) and "TEXTREL" not in elf,
           "RELRO": "GNU_RELRO" in elf,
           "BIND_NOW": "BIND_NOW" in elf,
           "non-executable stack": re.search(r"GNU_STACK .* RW  ", elf)}
    if is_program:
        has["stack protector"] = "__stack_chk_fail" in elf
        has["_FORTIFY_SOURCE"] = "__longjmp_chk" in elf and "__snprintf_chk" in elf     # no static library calls longjmp()
        has["stack clash protection"] = not is_amd64 or content.count(AMD64_STACK_PROBE) >= STACK_PROBES_MIN
        for name, instruction in (AMD64 if is_amd64 else ARM64).items():
            has[name] = len(re.findall(instruction, content, re.S)) >= PROGRAM_SITES_MIN
    return [name for name, is_there in has.items() if not is_there]
