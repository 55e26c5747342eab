/** How much a resync target asks for in one tick (engine.md 12.3).  */
export interface RateSettings {
  /** KiB/s; the fixed rate if planAhead is 0. */
  readonly resyncRate: number;
  /** 0.1 s: number of slots of the plan. */
  readonly planAhead: number;
  /** 0.1 s. */
  readonly delayTarget: number;
  /** Sectors. */
  readonly fillTarget: number;
  /** KiB/s, 0 = unlimited. */
  readonly maxRate: number;
  /** Pages of 4 KiB. */
  readonly maxBuffers: number;
}
export interface RatePlan {
  /** Corrections still to come, sectors, the next one first. */
  readonly slots: readonly number[];
  readonly total: number;
  readonly started: boolean;
}
export interface RateInput {
  /** Sectors that keep the link busy (`LinkWindow`). Where that is measured, it replaces the plan. */
  readonly linkWindow?: number | undefined;
  /** Sectors that arrived since the last tick. */
  readonly arrived: number;
  /** Sectors asked for that have not arrived. */
  readonly inFlight: number;
  /** Milliseconds since the last tick. */
  readonly elapsed: number;
}
export interface RateDecision {
  /** Sectors to ask for now. */
  readonly request: number;
  readonly plan: RatePlan;
  /** KiB/s: what is shown as the wanted rate. */
  readonly wantedRate: number;
}
const TICK = 100;

/** Sectors that `c-max-rate` allows in one tick. */
const mostPerTick = (maxRate: number): number => (maxRate > 0 ? (maxRate * 2 * TICK) / 1000 : Infinity);

export const emptyPlan = (settings: RateSettings): RatePlan => ({
  slots: new Array<number>(settings.planAhead).fill(0),
  total: 0,
  started: false,
});

export function decideRate(settings: RateSettings, before: RatePlan, input: RateInput): RateDecision {
  const room = Math.max(0, settings.maxBuffers * 8 - input.inFlight);
  if (settings.planAhead === 0) {
    const request = Math.min(Math.floor((settings.resyncRate * 2 * TICK) / 1000), room);
    return { request: wholeBlocks(request), plan: before, wantedRate: settings.resyncRate };
  }
  if (input.linkWindow !== undefined) return fillWindow(settings, before, input, input.linkWindow);
  const plan = before.slots.length === settings.planAhead ? before : emptyPlan(settings);
  const elapsed = Math.min(Math.max(input.elapsed, 1), 1000);
  const arrived = elapsed < TICK ? Math.floor((input.arrived * TICK) / elapsed) : input.arrived;
  const want = wanted(settings, plan, arrived, Math.max(elapsed, TICK));
  const correction = want - input.inFlight - plan.total;
  const each = Math.trunc(correction / settings.planAhead);
  const slots = plan.slots.map((slot) => slot + each);
  const now = slots.shift() ?? 0;
  slots.push(0);
  const total = plan.total + each * settings.planAhead - now;
  const request = Math.min(Math.max(0, arrived + now), Math.floor(mostPerTick(settings.maxRate)), room);
  return {
    request: wholeBlocks(request),
    plan: { slots, total, started: true },
    wantedRate: Math.floor((request * 0.5 * 1000) / TICK),
  };
}

function fillWindow(settings: RateSettings, plan: RatePlan, input: RateInput, window: number): RateDecision {
  const room = Math.min(Math.max(window, settings.fillTarget), settings.maxBuffers * 8) - input.inFlight;
  const request = wholeBlocks(Math.max(0, Math.min(room, mostPerTick(settings.maxRate))));
  return { request, plan, wantedRate: Math.floor((request * 0.5 * 1000) / Math.max(input.elapsed, 1)) };
}

function wanted(settings: RateSettings, plan: RatePlan, arrived: number, elapsed: number): number {
  if (!plan.started) return Math.floor((settings.resyncRate * 2 * TICK * settings.planAhead) / 1000);
  if (settings.fillTarget > 0) return settings.fillTarget;
  return Math.floor((arrived * settings.delayTarget * 100) / elapsed);
}
const wholeBlocks = (sectors: number): number => Math.ceil(sectors / 8) * 8;

/** 1 MiB, in sectors. */
const LEAST = 2048;
/** The sectors to request when nothing is in flight. After a burst the plan may want nothing for a while, but waiting then helps nobody. */
export function leastRequest({ planAhead, maxRate, fillTarget, maxBuffers }: RateSettings): number {
  if (planAhead === 0) return 0;
  const limits = [LEAST, maxBuffers * 8, mostPerTick(maxRate)];
  if (fillTarget > 0) limits.push(fillTarget);
  return Math.floor(Math.min(...limits) / 8) * 8;
}
/** Milliseconds that a request should take at the rate allowed. */
export function paceOf({ planAhead, resyncRate, maxRate }: RateSettings, sectors: number): number {
  const rate = planAhead === 0 ? resyncRate : maxRate;
  return rate > 0 ? (sectors / 2 / rate) * 1000 : 0;
}

/** The smallest window in sectors, and the milliseconds of data on top, for the time between two rounds of requests. */
const [LEAST_WINDOW, MARGIN] = [256, 100];

/**
 * How much resync data may be in flight on a slow link. The rate controller either leaves a long link half idle or fills its queue for
 * seconds, so that pings and writes wait. Twice what the link carries in a round trip keeps it busy, and lets the window grow.
 */
export class LinkWindow {
  sectors = LEAST_WINDOW;
  private roundTrip = Infinity;
  private arrived = 0;

  constructor(private since: number) {}

  noteAnswer(now: number, askedAt: number, sectors: number): void {
    this.roundTrip = Math.min(this.roundTrip, now - askedAt);
    this.arrived += sectors;
    const span = 2 * this.roundTrip + MARGIN;
    if (now - this.since < span) return;
    this.sectors = Math.max(LEAST_WINDOW, (this.arrived * span) / (now - this.since));
    this.since = now;
    this.arrived = 0;
  }
}
