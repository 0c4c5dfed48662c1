// English texts of the project templates.
export const en = {
  title: "Project templates",
  description: "Tables, tags, audiences, profile templates and campaigns for one industry.",
  clinic: "Clinic",
  "clinic.about":
    "Five sources in one profile, a profile template for each of five member classes, and lifecycle campaigns.",
  beauty: "Beauty",
  "beauty.about":
    "Skin type and preferences lead to product recommendations and lookalike audiences.",
  retail: "Retail",
  "retail.about":
    "Store and online behavior together find the high-value members whom staff should contact.",
  health: "Health",
  "health.about":
    "Check-ups, questionnaires and activity lead to package recommendations and risk alerts.",
  install: "Install",
  "install.note": "Campaigns stay drafts, on a sandbox channel that sends nothing.",
  samples: "Load sample data of 1,000 fictional people",
  resume: "Continue the installation",
  notEmpty:
    "This cluster already has tables, so a template could replace your definitions. Download its files below, or write the project with this command:",
  denied: "Ask an admin or a data engineer to install it.",
  noCampaigns: "The campaigns are skipped, because you may not define channels and campaigns.",
  "step.define": "Creating the definitions…",
  "step.load": "Loading {{table}}…",
  "step.run": "Computing the tags…",
  "failed.load": "The load of {{table}} was cancelled.",
  "failed.tag": "The tag {{tag}} was not computed. Its page shows why.",
  done: "The template is installed.",
  toTags: "View the tags",
  toCampaigns: "View the campaigns",
  files: "Files",
  download: "Download",
};
