// SPDX-License-Identifier: Apache-2.0
// Finds where a chart's line breaks, because a topic's messages have stopped for a while.
const PAUSE_FACTOR = 5;
const NEIGHBOURS = 10; // on each side

// Returns the start and end of each interval that is much longer than the usual one around it, and than stepS.
export function pausesOf(timesS: number[], stepS: number): [number, number][] {
  const intervals = timesS.slice(1).map((at, i) => at - timesS[i]);
  return intervals.flatMap((interval, i): [number, number][] => {
    const around = intervals.slice(Math.max(0, i - NEIGHBOURS), i + NEIGHBOURS + 1).sort((a, b) => a - b);
    const usual = around[Math.floor((around.length - 1) * 0.75)];
    return interval > PAUSE_FACTOR * Math.max(usual, stepS) ? [[timesS[i], timesS[i + 1]]] : [];
  });
}
