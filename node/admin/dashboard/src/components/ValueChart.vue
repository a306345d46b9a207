<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- One number over time, as it was published. The axes follow the values. -->
<script setup lang="ts">
import uPlot from "uplot";
import { computed, ref, watch } from "vue";
import { chartAxis, chartColor, usePlot, PLOT_HEIGHT } from "../lib/plot";
import { clock, day, short, time } from "../lib/format";
import { pausesOf } from "../lib/pauses";

// points: seconds since 1970, and the value. stepS: the interval at which they are sampled.
const props = defineProps<{ label: string; points: [number, number][]; stepS: number }>();
const emit = defineEmits<{ pick: [index: number] }>();
const frame = ref<HTMLElement>();
const pointed = ref("");
const SPAN_S_MIN = 10;
const DOTS_MAX = 60;
const DAY_S = 86400;
const data = (): uPlot.AlignedData => [props.points.map(([at]) => at), props.points.map(([, value]) => value)];
const pauses = computed(() => pausesOf(props.points.map(([at]) => at), props.stepS));
const gaps = (u: uPlot): uPlot.Series.Gaps => pauses.value.map(([from, to]) => [Math.round(u.valToPos(from, "x", true)), Math.round(u.valToPos(to, "x", true))]);
// The points beside a pause get dots, since a single point has no line.
function dots(_u: uPlot, _series: number, showsAll: boolean): number[] | null {
  const ends = new Set(pauses.value.flat());
  return showsAll ? null : props.points.flatMap(([at], i) => (ends.has(at) ? [i] : []));
}
const timeOf = (at: Date, step: number): string => (step >= DAY_S || at.toTimeString().startsWith("00:00:00") ? day(at) : clock(at).slice(0, step < 60 ? 8 : 5));
const tickOf = (n: number, step: number) => (step >= 1000 ? short(n) : String(Number(n.toPrecision(12))));

function options(width: number): uPlot.Options {
  const axis = chartAxis();
  const onCursor = ({ cursor }: uPlot) => {
    const point = (cursor.left ?? -1) < 0 ? undefined : props.points[cursor.idx ?? -1];
    pointed.value = point ? `${time(point[0])}: ${point[1]}` : "";
  };
  return {
    width,
    height: PLOT_HEIGHT,
    legend: { show: false },
    padding: [10, 26, 0, 0],
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [onCursor] },
    scales: { x: { time: true, range: () => {
      const last = props.points.at(-1)?.[0] ?? 0;
      return [Math.min(props.points[0]?.[0] ?? 0, last - SPAN_S_MIN), last];
    } } },
    axes: [
      { ...axis, size: 22, space: 90, values: (_u, ticks, _i, _space, step) => ticks.map((s) => timeOf(new Date(s * 1000), step)) },
      { ...axis, space: 24, values: (_u, ticks, _i, _space, step) => ticks.map((n) => tickOf(n, step)),
        size: (_u, labels) => 20 + 7 * Math.max(2, ...(labels ?? []).map((label) => label.length)) },
    ],
    series: [{}, { stroke: chartColor("--line-1"), width: 1.6, gaps, points: { filter: dots, show: () => props.points.length <= DOTS_MAX, size: 5, fill: chartColor("--line-1") } }],
  };
}
const plot = usePlot(frame, options, data);
watch(() => props.points, () => plot.value?.setData(data()));
function pick(): void {
  const index = plot.value?.cursor.idx;
  if (typeof index === "number") emit("pick", index);
}
</script>

<template>
  <div ref="frame" class="plot picks" role="img" :aria-label="`${label}: ${points.slice(-5).map(([, value]) => value).join(', ')}`" data-test="value-chart" @click="pick"></div>
  <p class="at" aria-hidden="true">{{ pointed || "\u00a0" }}</p>
</template>
