// SPDX-License-Identifier: Apache-2.0
// The common parts of the charts: the look of their axes, and a plot that follows its frame, the theme and the language.
import uPlot from "uplot";
import { onBeforeUnmount, onMounted, shallowRef, watch, type Ref, type ShallowRef } from "vue";
import { i18n } from "../i18n";
import { isDark } from "./theme";

export const PLOT_HEIGHT = 160;

// name: a custom property of the style sheet.
export const chartColor = (name: string): string => getComputedStyle(document.documentElement).getPropertyValue(name).trim();

export const chartAxis = (): uPlot.Axis => ({
  stroke: chartColor("--ink-3"), grid: { stroke: chartColor("--line"), width: 1 }, ticks: { show: false }, font: "11px system-ui, sans-serif",
});

export function usePlot(frame: Ref<HTMLElement | undefined>, options: (width: number) => uPlot.Options, data: () => uPlot.AlignedData): ShallowRef<uPlot | undefined> {
  const plot = shallowRef<uPlot>();
  const observer = new ResizeObserver(() => frame.value && plot.value?.setSize({ width: frame.value.clientWidth, height: PLOT_HEIGHT }));
  function make() {
    plot.value?.destroy();
    if (frame.value) plot.value = new uPlot(options(frame.value.clientWidth || 300), data(), frame.value);
  }
  onMounted(() => {
    make();
    if (frame.value) observer.observe(frame.value);
  });
  watch([isDark, i18n.global.locale], make, { flush: "post" });
  onBeforeUnmount(() => {
    observer.disconnect();
    plot.value?.destroy();
  });
  return plot;
}
