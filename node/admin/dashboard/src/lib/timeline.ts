// SPDX-License-Identifier: Apache-2.0
// An event of the timeline in words.
import type { TimelineEvent } from "../api/types";
import { i18n, t } from "../i18n";

export const eventName = (e: TimelineEvent): string => (i18n.global.te(`timeline.event.${e.event}`) ? t(`timeline.event.${e.event}`) : e.event);

export const isTrouble = (e: TimelineEvent): boolean => ["alarm_on", "login_failed", "reload_failed", "started_after_crash"].includes(e.event);
