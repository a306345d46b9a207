<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
// Line drawings on 20 x 20. They decorate: the text beside them or the label of the button says what they mean.
const SHAPES = {
  overview: "M3 16V9M8 16V4M13 16v-5M18 16V7",
  nodes: "M10 3.5a2 2 0 1 1 0 4 2 2 0 0 1 0-4zM4.5 12.5a2 2 0 1 1 0 4 2 2 0 0 1 0-4zM15.5 12.5a2 2 0 1 1 0 4 2 2 0 0 1 0-4zM9 7.2l-3.3 5.5M11 7.2l3.3 5.5M6.5 14.5h7",
  alarms: "M10 3a5 5 0 0 1 5 5c0 4 1.5 5 1.5 6h-13c0-1 1.5-2 1.5-6a5 5 0 0 1 5-5zM8.5 17h3",
  clients: "M3 4.5h14v9H3zM7 17h6M10 13.5V17",
  subscriptions: "M3 5h9M3 10h9M3 15h6M15 8v8M12.5 13.5L15 16l2.5-2.5",
  topics: "M4 3v14M4 6h5M4 14h5M9 4h7v4H9zM9 12h7v4H9z",
  groups: "M3 10h4M7 10l6-5.5M7 10h6M7 10l6 5.5M15 3.2a1.3 1.3 0 1 1 0 2.6 1.3 1.3 0 0 1 0-2.6zM15 8.7a1.3 1.3 0 1 1 0 2.6 1.3 1.3 0 0 1 0-2.6zM15 14.2a1.3 1.3 0 1 1 0 2.6 1.3 1.3 0 0 1 0-2.6z",
  diagnostics: "M7.2 7.5a2.8 2.8 0 1 1 4 2.6c-.8.4-1.2 1-1.2 2M10 14.6v.2M10 3a7 7 0 1 1 0 14 7 7 0 0 1 0-14z",
  rules: "M3 4h5v4H3zM12 12h5v4h-5zM8 6h4.5a2 2 0 0 1 2 2v4M12.5 10l2 2 2-2",
  bridges: "M2 13h16M5 5v11M15 5v11M2 10c1.5-1 2.5-3 3-5 1 3 3 4.5 5 4.5S14 8 15 5c.5 2 1.5 4 3 5",
  plugins: "M8 4.5a1.7 1.7 0 0 1 3.4 0V6H15v3.6h1.3a1.7 1.7 0 0 1 0 3.4H15V17H4.5v-4H6a1.7 1.7 0 0 0 0-3.4H4.5V6H8z",
  devices: "M5 8V6a3 3 0 0 1 6 0M3.5 8h9v8h-9zM8 11v2M15 5v10M17 7v6",
  backups: "M3 4h14v3.5H3zM4.5 7.5V16h11V7.5M8 11h4",
  listeners: "M10 10.5v6M6.5 17h7M7 12.5a4 4 0 1 1 6 0M4.7 14.5a7 7 0 1 1 10.6 0",
  settings: "M3 6h8M15 6h2M3 14h2M9 14h8M13 4v4M7 12v4",
  socket: "M3 7h12l-3-3M17 13H5l3 3",
  tools: "M7 5l-4 5 4 5M13 5l4 5-4 5",
  manual: "M10 5.5C8.5 4.2 6 3.8 3 4v11c3-.2 5.5.2 7 1.5 1.5-1.3 4-1.7 7-1.5V4c-3-.2-5.5.2-7 1.5zM10 5.5v11",
  menu: "M3 5h14M3 10h14M3 15h14",
  sun: "M10 6.5a3.5 3.5 0 1 1 0 7 3.5 3.5 0 0 1 0-7zM10 2v1.5M10 16.5V18M2 10h1.5M16.5 10H18M4.3 4.3l1.1 1.1M14.6 14.6l1.1 1.1M4.3 15.7l1.1-1.1M14.6 5.4l1.1-1.1",
  moon: "M16.5 12A7 7 0 0 1 8 3.5 7 7 0 1 0 16.5 12z",
  language: "M3 5h8M7 3v2M9.5 5c-.5 3.5-3 6-6 7M4.5 7.5c1 2 3 3.5 5 4M10.5 17l3.2-8 3.2 8M11.6 14.3h4.2",
  user: "M10 3.5a3 3 0 1 1 0 6 3 3 0 0 1 0-6zM4 17c.5-3 3-4.5 6-4.5s5.5 1.5 6 4.5",
  refresh: "M16 10a6 6 0 1 1-1.8-4.3M16 3v3.5h-3.5",
} as const;
defineProps<{ name: keyof typeof SHAPES }>();
</script>

<template>
  <svg class="icon" viewBox="0 0 20 20" aria-hidden="true"><path :d="SHAPES[name]" /></svg>
</template>
