import type { CasesOf } from "../../../testing/case.ts";
import { histogram } from "../../../testing/sample.ts";

export const taskCases: CasesOf<"tasks"> = ({ node, metrics }) => {
  const names = metrics.tasks;
  const waited = (suffix: string, labels: object) => node(`${names.queueSeconds}${suffix}`, { ...labels });
  const tasks = (status: string, instance = "orders-1") => node(names.tasks, { status, instance });
  const idle = (pending: string, claimed: string, maintenance: string) => ({
    [tasks("pending")]: pending,
    [node(names.claimed)]: claimed,
    [node(names.maintenance)]: maintenance,
  });
  const queue = (pending: number, scheduled: number) => ({
    [tasks("pending")]: `${pending}x20`,
    [tasks("scheduled")]: `${scheduled}x20`,
    // Every node reports the cluster-wide values.
    [tasks("pending", "orders-2")]: `${pending}x20`,
    [tasks("scheduled", "orders-2")]: `${scheduled}x20`,
    [node(names.queueLimit)]: "1000x20",
    [node(names.queueLimit, { instance: "orders-2" })]: "1000x20",
  });
  const rejected = (reason: string) => node(names.rejected, { reason });
  const ended = (failed: number, completed: number) => ({
    [node(names.failed, { reason: "error" })]: `0+${failed}x40`,
    [node(names.completed)]: `0+${completed}x40`,
  });
  const maintenance = node(names.maintenance);
  const all = { type: "(all)" };
  const invoices = { type: "invoices" };
  const actions = (type: string, action: string) => node(names.transitions, { type, action });
  /** A type with 5 pending tasks, as a node of an earlier release reports it. */
  const backlog = (type: string, { running = "0x40", oldest = "0+60x40", claims = "" } = {}) => ({
    [node(names.byType, { type, status: "pending" })]: "5x40",
    [node(names.byType, { type, status: "running" })]: running,
    [node(names.oldestPending, { type })]: oldest,
    ...(claims === "" ? {} : { [actions(type, "claim")]: claims }),
  });
  const busyEmail = {
    ...idle("10x40", "0+60x40", "0x40"),
    ...backlog("email", { oldest: "1x40", claims: "0+60x40" }),
  };
  const typeHeld = (type: string, value: number) => ({ [node(names.typeHeld, { type })]: `${value}x40` });
  const withInvoices = (state?: Parameters<typeof backlog>[1]) => ({
    ...busyEmail,
    ...backlog("invoices", state),
    ...typeHeld("email", 0),
    ...typeHeld("invoices", 0),
  });
  const someHeld = { [node(names.held)]: "5x40" };
  const rateLimited = { claims: "1x9 2x9 3x9 4x9" };
  const longTasks = { running: "2x40", claims: "2x40" };
  const slowClaims = histogram(waited, { above: 60, upTo: 300, times: 20 });
  /** The cases in which waiting is intended. */
  const heldCases = (state?: Parameters<typeof backlog>[1]) => [
    {
      about: "the type is paused or a dead-letter queue",
      series: { ...withInvoices(state), ...someHeld, ...typeHeld("invoices", 1) },
      at: "30m",
    },
    {
      about: "an earlier release holds tasks of an unknown type",
      series: { ...busyEmail, ...backlog("invoices", state), ...someHeld },
      at: "30m",
    },
    { about: "a type waits in maintenance", series: { ...withInvoices(state), [maintenance]: "1x40" }, at: "30m" },
  ];
  const usage = (type: string, ratio: number) => ({
    [node(names.typeQueueUsage, { type })]: `${ratio}x20`,
    [node(names.typeQueueUsage, { type, instance: "orders-2" })]: `${ratio}x20`,
  });
  const typeEnded = (type: string, failed: number, completed?: number) => ({
    [node(names.typeFailed, { type })]: `0+${failed}x40`,
    ...(completed === undefined ? {} : { [actions(type, "complete")]: `0+${completed}x40` }),
  });
  const deadLetters = (values: string) => ({
    [node(names.deadLetters, invoices)]: values,
    [node(names.deadLetters, { ...invoices, instance: "orders-2" })]: values,
    [node(names.deadLetters, { type: "email" })]: "0x40",
  });
  return {
    "QueueTimeHigh/warning": {
      fires: [
        {
          about: "all tasks wait between 1 and 5 minutes",
          series: slowClaims,
          at: "17m",
          alerts: [{ labels: all, value: "4m 48s" }],
        },
        {
          about: "one type is rate limited, and the total adds no alert",
          series: { ...withInvoices(rateLimited), ...slowClaims },
          at: "17m",
          alerts: [{ labels: invoices, value: "17m 0s" }],
        },
        {
          about: "one type has long tasks",
          series: withInvoices(longTasks),
          at: "30m",
          alerts: [{ labels: invoices, value: "30m 0s" }],
        },
        {
          about: "one type has a backlog every few minutes",
          series: withInvoices({ oldest: "0 60 120 ".repeat(10).trim(), claims: "0+5x40" }),
          at: "18m",
          alerts: [{ labels: invoices, value: "2m 0s" }],
        },
      ],
      silent: [
        { about: "a type waits 60 seconds", series: withInvoices({ ...longTasks, oldest: "60x40" }), at: "30m" },
        ...heldCases(longTasks),
        { about: "TasksNotClaimed is about to fire", series: withInvoices({ claims: "3x40" }), at: "13m" },
        {
          about: "the type was resumed 12 minutes ago",
          series: { ...withInvoices(longTasks), [node(names.typeHeld, invoices)]: "1x17 0x22" },
          at: "30m",
        },
        { about: "TasksNotClaimed is firing", series: withInvoices(), at: "30m" },
        { about: "old dead letters are claimed", series: { ...slowClaims, ...typeHeld("dead", 1) }, at: "17m" },
        {
          about: "all tasks wait between 15 and 60 seconds",
          series: histogram(waited, { above: 15, upTo: 60, times: 20 }),
          at: "17m",
        },
      ],
    },
    "TasksNotClaimed/warning": {
      fires: [
        {
          about: "5 tasks, no claim",
          series: idle("5x30", "3x30", "0x30"),
          at: "20m",
          alerts: [{ labels: all, value: "5" }],
        },
        ...Object.entries({
          "one type has never had a worker": withInvoices(),
          "one type's workers have died": withInvoices({ running: "2x5 0x35", claims: "0+5x5 25x35" }),
          "one type's tasks reach their deadlines unclaimed": withInvoices({ oldest: "30x40" }),
          "a different type is paused": { ...withInvoices(), ...someHeld, ...typeHeld("email", 1) },
          "one type stalls on an earlier release": { ...busyEmail, ...backlog("invoices") },
          "the only type stalls on an earlier release": { ...idle("5x40", "3x40", "0x40"), ...backlog("invoices") },
        }).map(([about, series]) => ({
          about,
          series,
          at: "30m",
          alerts: [{ labels: invoices, value: "5" }] as const,
        })),
      ],
      silent: [
        { about: "a rate limit of one claim in 10 minutes", series: withInvoices(rateLimited), at: "29m" },
        ...heldCases(),
        { about: "the first claims precede the first scrape", series: withInvoices({ claims: "_ 9x39" }), at: "9m" },
        {
          about: "the only type has long tasks at its concurrency limit",
          series: { ...idle("5x40", "2x40", "0x40"), ...backlog("invoices", longTasks), ...typeHeld("invoices", 0) },
          at: "30m",
        },
        {
          about: "only held types of (other) have pending tasks",
          series: { ...backlog("(other)", { oldest: "0x40" }), ...typeHeld("(other)", 0) },
          at: "30m",
        },
        { about: "one claim in 10 minutes", series: idle("5x30", "3x9 4x9 5x9", "0x30"), at: "20m" },
        { about: "maintenance", series: idle("5x30", "3x30", "1x30"), at: "20m" },
        { about: "paused", series: { ...idle("5x30", "3x30", "0x30"), [node(names.held)]: "5x30" }, at: "20m" },
        { about: "no tasks", series: idle("0x30", "3x30", "0x30"), at: "20m" },
      ],
    },
    "QueueFull/warning": {
      fires: [
        { about: "91% wait", series: queue(610, 300), at: "10m", alerts: [{ labels: all, value: "91%" }] },
        {
          about: "one type is near its limit in an almost empty queue",
          series: { ...queue(95, 0), ...usage("invoices", 0.95), ...usage("email", 0) },
          at: "10m",
          alerts: [{ labels: invoices, value: "95%" }],
        },
        {
          about: "a type at its own limit does not hide the total",
          series: { ...queue(610, 300), ...usage("invoices", 1), ...usage("email", 0.7) },
          at: "10m",
          alerts: [
            { labels: invoices, value: "100%" },
            { labels: all, value: "91%" },
          ],
        },
      ],
      silent: [{ about: "90% wait", series: { ...queue(600, 300), ...usage("invoices", 0.9) }, at: "10m" }],
    },
    "QueueFull/critical": {
      fires: [
        {
          about: "tasks are refused",
          series: { [rejected("queue-full")]: "0+30x20" },
          at: "10m",
          alerts: [{ labels: all, value: "500m" }],
        },
        {
          about: "one type is rejected",
          series: {
            [rejected("queue-full")]: "0+30x20",
            [node(names.typeRejected, invoices)]: "0+30x20",
            [node(names.typeRejected, { type: "email" })]: "7x20",
          },
          at: "10m",
          alerts: [{ labels: invoices, value: "500m" }],
        },
      ],
      silent: [
        { about: "tasks are refused in maintenance", series: { [rejected("maintenance")]: "0+30x20" }, at: "10m" },
        { about: "tasks were refused before", series: { [rejected("queue-full")]: "30x20" }, at: "10m" },
      ],
    },
    "TasksFailing/warning": {
      fires: [
        { about: "1 of 8 fails", series: ended(1, 7), at: "35m", alerts: [{ labels: all, value: "12.5%" }] },
        {
          about: "1 of 8 of a small type fails",
          series: { ...ended(1, 1007), ...typeEnded("invoices", 1, 7), ...typeEnded("email", 0, 1000) },
          at: "35m",
          alerts: [{ labels: invoices, value: "12.5%" }],
        },
        {
          about: "the only type has never completed a task",
          series: { ...ended(1, 0), ...typeEnded("invoices", 1) },
          at: "35m",
          alerts: [{ labels: invoices, value: "100%" }],
        },
      ],
      silent: [
        { about: "1 of 10 of a type fails", series: typeEnded("invoices", 1, 9), at: "35m" },
        { about: "nothing of a type ends", series: typeEnded("invoices", 0), at: "35m" },
        { about: "1 of 10 fails", series: ended(1, 9), at: "35m" },
        { about: "nothing ends", series: ended(0, 0), at: "35m" },
      ],
    },
    "TasksDeadLettered/warning": {
      fires: [
        { about: "3 dead letters", series: deadLetters("3x40"), at: "31m", alerts: [{ labels: invoices, value: "3" }] },
      ],
      silent: [
        { about: "recent dead letters", series: deadLetters("3x40"), at: "29m" },
        { about: "redriven dead letters", series: deadLetters("3x32 0x8"), at: "35m" },
      ],
    },
    "MaintenanceForgotten/info": {
      fires: [{ about: "4 hours", series: { [maintenance]: "1x300" }, at: "241m", alerts: [{}] }],
      silent: [{ about: "3 hours and 55 minutes", series: { [maintenance]: "1x300" }, at: "235m" }],
    },
  };
};
