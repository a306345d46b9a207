// SPDX-License-Identifier: Apache-2.0
// The node gives reasons and errors in English. zh-said.json and the modules have their Chinese; tests/tidy finds what they lack.
// zh-joined.json has single words, and the sentences that the node joins from several strings.
// en-said.json has the usual terms for some sentences, which scripts and older nodes know as they are.
import moduleSentences from "modules:sentences";
import { i18n } from ".";
import { plain } from "../lib/names";
import { translator } from "../lib/translate";
import en from "./en-said.json";
import joined from "./zh-joined.json";
import zh from "./zh-said.json";

const inEnglish = new Map(Object.entries(en));
let inChinese: ((text: string) => string) | undefined;

// Returns a text of the node as a page shows it.
export function said(text = ""): string {
  return plain(i18n.global.locale.value === "zh" ? (inChinese ??= translator({ ...moduleSentences, ...zh, ...joined }))(text) : inEnglish.get(text) ?? text);
}
