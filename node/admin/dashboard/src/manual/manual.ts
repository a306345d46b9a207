// SPDX-License-Identifier: Apache-2.0
// The manual follows the dashboard's theme, and its tab has the title of the page that is shown.
import { systemDark, themeApply, themeLoad } from "../lib/themeChoice";

const TITLE = document.title;

const themeFollow = () => themeApply(themeLoad());
themeFollow();
systemDark.addEventListener("change", themeFollow);
addEventListener("storage", themeFollow);

function titleFollow(): void {
  const heading = document.getElementById(location.hash.slice(1))?.closest("article")?.querySelector("h1");
  document.title = heading ? `${heading.textContent} - ${TITLE}` : TITLE;
}
addEventListener("DOMContentLoaded", titleFollow);
addEventListener("hashchange", titleFollow);
