// English texts that the funnel and retention pages share.
export const en = {
  form: "Settings",
  result: "Result",
  audience: "People",
  "audience.hint": "Without conditions, all people are analyzed.",
  "audience.empty": "No people meet the conditions under “People”",
  incomplete:
    "Unfinished steps and conditions are not part of this result. Finish or remove them to save it.",
  formula: "Custom condition",
  "formula.replace": "Replace",
  "starters.business": "Business event",
  "starters.saved": "Saved",
  starters: "Choose events, or start from the most common ones.",
  "noEvents.title": "No events yet",
  "noEvents.description":
    "This analysis needs a table with a time column, such as orders or visits.",
  "noEvents.action": "Upload a file",

  views: "Saved views",
  noViews: "No saved views yet",
  new: "New analysis",
  edited: "Unsaved changes",
  save: "Save view",
  saveAs: "Save as a new view",
  saved: "Saved “{{name}}”",
  missing: "The view “{{name}}” does not exist",
  "name.missing": "Enter a name with at least one letter or digit.",
  "name.taken": "Another view has this name.",
  conflict: "This view was changed at {{time}}, while you were editing it. It is now:",
  overwrite: "Replace with my version",
  "delete.title": "Delete “{{name}}”?",
  "delete.note": "The view is deleted for all users. Audiences that were saved from it are kept.",
};
