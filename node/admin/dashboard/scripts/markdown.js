// SPDX-License-Identifier: Apache-2.0
// Renders one page of the manual from Markdown to HTML that needs no inline style. HTML in the source stays text.
import { posix } from "node:path";
import MarkdownIt from "markdown-it";

const markdown = new MarkdownIt({ html: false });
export const { escapeHtml } = markdown.utils;

const plainText = (tokens) => tokens.map((token) => (["text", "code_inline"].includes(token.type) ? token.content : "")).join("");
const pathNote = (path) => (path ? ` <span class="source">(${escapeHtml(path)})</span>` : "");

// The keyboard can scroll a wide table or code block only if it takes the focus.
const { rules } = markdown.renderer;
rules.table_open = () => '<div class="table" tabindex="0"><table>';
rules.table_close = () => "</table></div>\n";
rules.fence = rules.code_block = (tokens, i) =>
  `<pre tabindex="0"${tokens[i].info === "output" ? ' class="output"' : ""}>${escapeHtml(tokens[i].content)}</pre>\n`;
rules.link_close = (tokens, i) => (tokens[i].meta ? pathNote(tokens[i].meta.path) : "</a>");
rules.image = (tokens, i) => `<i>Picture: ${escapeHtml(tokens[i].content)}</i>${pathNote(tokens[i].meta?.path)}`;

// Gives each heading an id, which idOf() makes of the anchor that GitHub would give it. Returns the headings as { tag, id, text }.
function anchorHeadings(tokens, idOf) {
  const headings = [];
  tokens.forEach((token, i) => {
    if (token.type !== "heading_open") return;
    const text = plainText(tokens[i + 1].children);
    const anchor = text.toLowerCase().replace(/[^\p{L}\p{N}_\- ]/gu, "").replaceAll(" ", "-");
    let id = idOf(anchor);
    for (let n = 1; headings.some((heading) => heading.id === id); n++) id = idOf(`${anchor}-${n}`);
    token.attrSet("id", id);
    headings.push({ tag: token.tag, id, text });
  });
  return headings;
}

// markdown-it aligns columns with a style attribute, which the security policy forbids. An empty cell is no column heading.
function fixCells(tokens) {
  tokens.forEach((token, i) => {
    if (!["th_open", "td_open"].includes(token.type)) return;
    if (token.attrs) token.attrs = [["class", token.attrGet("style").replace("text-align:", "")]];
    if (!tokens[i + 1].content) token.tag = tokens[i + 2].tag = "td";
  });
}

// tokens: of one paragraph, cell or heading.
function resolveLinks(tokens, source, urlOf) {
  tokens.forEach((token, i) => {
    const target = token.attrGet("href") ?? token.attrGet("src");
    if (target === null || /^[a-z]+:/.test(target)) return;
    const [relative, anchor] = decodeURI(target).split("#");
    const path = relative ? posix.join(posix.dirname(source), relative) : source;
    const url = urlOf(path, anchor);
    if (token.type === "image") {
      token.meta = { path };
    } else if (url) {
      token.attrSet("href", url);
    } else {
      const end = tokens.findIndex(({ type }, at) => at > i && type === "link_close");
      token.hidden = true;
      tokens[end].meta = { path: plainText(tokens.slice(i, end)) === path ? "" : path };
    }
  });
}

// Returns { html, headings }. source is the page's path in the repository. urlOf(path, anchor) returns the URL for a link to
// a file of the repository. If it returns nothing, the link becomes text that names the file, as each picture does.
export function render(text, source, { idOf, urlOf }) {
  const tokens = markdown.parse(text.replace(/^\uFEFF/, ""), {});
  const headings = anchorHeadings(tokens, idOf);
  fixCells(tokens);
  for (const { children } of tokens) if (children) resolveLinks(children, source, urlOf);
  return { html: markdown.renderer.render(tokens, markdown.options, {}), headings };
}
