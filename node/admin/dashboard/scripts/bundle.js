// SPDX-License-Identifier: Apache-2.0
// node scripts/bundle.js [DIST]: bundles the dashboard with esbuild into the folder DIST (default: dist).
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { licenses } from "./licenses.js";
import { manualFiles } from "./manual.js";
import { modulesPlugin } from "./modules.js";
import { compileComponent } from "./vue.js";

const ROOT = join(import.meta.dirname, "..");
const SCRIPT = "src/main.ts";
const STYLE = "src/style/index.css";
// A visitor first sees the login, and then the overview.
const FIRST_VIEW = [SCRIPT, STYLE, "src/pages/Login.vue", "src/components/AppShell.vue", "src/pages/Overview.vue"];
const FIRST_VIEW_BYTES_MAX = 500 * 1000; // compressed
const LAZY_COMPONENT = /\/src\/(pages\/\w+|components\/AppShell)\.vue$/;

const vuePlugin = (isProd) => ({
  name: "vue",
  setup: (bundler) => bundler.onLoad({ filter: /\.vue$/ }, ({ path }) => {
    const code = compileComponent(readFileSync(path, "utf8"), path, isProd);
    return { contents: LAZY_COMPONENT.test(path) ? `import "../shared";\n${code}` : code, loader: "ts" };
  }),
});

const elementPlugin = {
  name: "element",
  setup: (bundler) => bundler.onResolve({ filter: /^element-plus$/ }, () => ({ path: join(ROOT, "src/element.ts") })),
};

// Returns esbuild's options. The names in assets/ have a hash of the content, so browsers may cache them for ever.
export const options = (isProd) => ({
  absWorkingDir: ROOT,
  entryPoints: { index: SCRIPT, style: STYLE },
  outdir: "assets",
  entryNames: "[name]-[hash]",
  chunkNames: "[name]-[hash]",
  bundle: true,
  splitting: true,
  format: "esm",
  target: "es2020",
  charset: "utf8",
  minify: isProd,
  sourcemap: !isProd && "inline",
  preserveSymlinks: true, // The hashes depend on paths, and node_modules may be a link.
  metafile: true,
  write: false,
  logOverride: { "import-is-undefined": "error", "ignored-bare-import": "silent" },
  plugins: [vuePlugin(isProd), elementPlugin, modulesPlugin],
  define: {
    __VUE_OPTIONS_API__: "true",
    __VUE_PROD_DEVTOOLS__: "false",
    __VUE_PROD_HYDRATION_MISMATCH_DETAILS__: "false",
    __VUE_I18N_FULL_INSTALL__: "false",
    __VUE_I18N_LEGACY_API__: "false",
    __INTLIFY_PROD_DEVTOOLS__: "false",
  },
});

// Returns the output file of an entry point, followed by the chunks that it imports statically.
function outputsOf({ outputs }, source) {
  const entry = Object.keys(outputs).find((path) => outputs[path].entryPoint === source);
  if (!entry) throw new Error(`${source} is not an entry point of the bundle`);
  const paths = new Set([entry]);
  for (const importer of paths) {
    for (const { path, kind } of outputs[importer].imports) if (kind === "import-statement") paths.add(path);
  }
  return [...paths];
}

// The links are relative, so the dashboard runs under any path.
function indexPage(metafile) {
  const [script, ...chunks] = outputsOf(metafile, SCRIPT);
  const tags = [
    `<script type="module" src="./${script}"></script>`,
    ...chunks.map((chunk) => `<link rel="modulepreload" href="./${chunk}" />`),
    `<link rel="stylesheet" href="./${outputsOf(metafile, STYLE)[0]}" />`,
  ];
  return readFileSync(join(ROOT, "index.html"), "utf8").replace("</head>", `  ${tags.join("\n    ")}\n  </head>`);
}

// Returns all files of the dashboard for a result of esbuild, as a map from path to content.
export function siteFiles({ outputFiles, metafile }) {
  return new Map([
    ["index.html", indexPage(metafile)],
    ["licenses.txt", licenses(ROOT, Object.keys(metafile.inputs))],
    ...readdirSync(join(ROOT, "public")).map((name) => [name, readFileSync(join(ROOT, "public", name))]),
    ...outputFiles.map(({ path, contents }) => [relative(ROOT, path), contents]),
    ...manualFiles(),
  ]);
}

function checkFirstView(files, metafile) {
  const paths = new Set(["index.html", ...FIRST_VIEW.flatMap((source) => outputsOf(metafile, source))]);
  const bytes = [...paths].reduce((sum, path) => sum + gzipSync(files.get(path), { level: 9 }).length, 0);
  console.log(`first view: ${(bytes / 1000).toFixed(0)} kB compressed in ${paths.size} files, at most ${FIRST_VIEW_BYTES_MAX / 1000} kB; ${files.size} files in all`);
  if (bytes > FIRST_VIEW_BYTES_MAX) throw new Error("the first view is too large: move something into a route of its own");
}

if (import.meta.main) {
  const dist = process.argv[2] ?? "dist";
  const result = await build(options(true));
  const files = siteFiles(result);
  checkFirstView(files, result.metafile);
  rmSync(join(dist, "assets"), { recursive: true, force: true });
  mkdirSync(join(dist, "assets"), { recursive: true });
  for (const [path, content] of files) writeFileSync(join(dist, path), content);
}
