// URLs within the people area.
import { paths, withFragment } from "@/app/paths";

export const templatesPath = () => withFragment(paths.people(), { tab: "templates" });

/** The editor for the template `source`, or for a new one that starts as its copy. */
export const templateEditorPath = (editor: "new" | "edit", source?: string) =>
  withFragment(paths.people(), { editor, source });
