// English texts of the problems of tables.
export const en = {
  problem: "{{table}} has a problem: {{reason}}. Figures that read it may be wrong.",
  actions: "Resolve the problem of {{table}}",
  undo: "Undo load",
  settle: "This is correct",
  settled: "The data of {{table}} was accepted as correct.",
  askEngineer: "Ask someone who loads data to check this.",
};
