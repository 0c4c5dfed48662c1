// English texts of trends.
export const en = {
  title: "Trend",
  period: "Period of the trend",
  days: "{{days}} days",
  day: "Day",
  people: "People",
  withValue: "People with a value",
  transitions: "Transitions",
  first: "Figures are recorded daily. The trend appears from the second day.",
  withheld: "Earlier days cover all people, so they are not available with your data scope.",
  redefined: "Definition changed",
  backfilled: "Backfilled",
  "backfilled.note": "Hollow points were backfilled: they were counted on a later day.",
};
