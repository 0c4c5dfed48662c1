// A template while it is edited, and the document that saves it.
import type { Template } from "@/api/gen/tagma/profile/v1/profile_service_pb";
import { emptyGroup } from "@/conditions/model/fromTree";
import { isComplete } from "@/conditions/model/gaps";
import { readGroup } from "@/conditions/model/read";
import type { Group } from "@/conditions/model/types";

export interface SectionDraft {
  /** Unique within the draft. */
  id: number;
  heading: string;
  tags: string[];
  tables: string[];
  segments: string[];
}

export interface TemplateDraft {
  name: string;
  display: Record<string, string>;
  owner: string;
  description: string;
  priority: string;
  condition: Group;
  /** The condition as its author wrote it. Absent once the cards were changed. */
  writtenCondition?: string;
  sections: SectionDraft[];
  /** The revision that the draft is based on; "0" for a new template. */
  revision: string;
}

const NAME = /^[\p{Alphabetic}_][\p{Alphabetic}\p{N}_]*$/u;

export function newSection(others: SectionDraft[]): SectionDraft {
  const id = Math.max(0, ...others.map((section) => section.id)) + 1;
  return { id, heading: "", tags: [], tables: [], segments: [] };
}

export function newDraft(): TemplateDraft {
  return {
    name: "",
    display: {},
    owner: "",
    description: "",
    priority: "100",
    condition: emptyGroup(),
    sections: [newSection([])],
    revision: "0",
  };
}

export function draftOf(template: Template, condition: Group, revision: bigint): TemplateDraft {
  const { name, display, owner, description, priority } = template;
  return {
    name,
    display,
    owner,
    description,
    priority: String(priority),
    condition,
    writtenCondition: template.condition,
    sections: template.sections.map(({ heading, tags, tables, segments }, id) => ({
      id,
      heading,
      tags,
      tables,
      segments,
    })),
    revision: String(revision),
  };
}

/** The sections with the one at `index` moved by one place. */
export function moved(sections: SectionDraft[], index: number, by: -1 | 1): SectionDraft[] {
  const [section, other] = [sections[index], sections[index + by]];
  return section && other ? sections.with(index, other).with(index + by, section) : sections;
}

export function sectionGaps({ heading, tags, tables, segments }: SectionDraft) {
  return {
    heading: heading.trim() === "",
    content: tags.length + tables.length + segments.length === 0,
  };
}

export function draftGaps(draft: TemplateDraft) {
  return {
    name: !NAME.test(draft.name.trim()),
    priority: !/^[1-9]\d*$/.test(draft.priority),
    condition: !isComplete(draft.condition),
    sections: draft.sections.some((section) => Object.values(sectionGaps(section)).includes(true)),
  };
}

function withoutEmpty(entries: Record<string, string | object>): object {
  return Object.fromEntries(
    Object.entries(entries).filter(([, value]) => Object.keys(value).length > 0),
  );
}

/** The JSON document, with the condition as text. */
export function documentOf(draft: TemplateDraft, when: string): string {
  const names = Object.entries(draft.display).map(([language, name]) => [language, name.trim()]);
  return JSON.stringify(
    withoutEmpty({
      template: draft.name.trim(),
      priority: draft.priority,
      when,
      display: withoutEmpty(Object.fromEntries(names)),
      owner: draft.owner.trim(),
      description: draft.description.trim(),
      sections: draft.sections.map(({ heading, tags, tables, segments }) =>
        withoutEmpty({ heading: heading.trim(), tags, tables, segments }),
      ),
    }),
  );
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;
const areTexts = (value: unknown) =>
  Array.isArray(value) && value.every((item) => typeof item === "string");

/** Checks a value from a URL. */
export function isDraft(value: unknown): boolean {
  if (!isRecord(value)) return false;
  const { name, owner, description, priority, writtenCondition = "", revision } = value;
  const isSection = (one: unknown) =>
    isRecord(one) &&
    typeof one.id === "number" &&
    [[one.heading], one.tags, one.tables, one.segments].every(areTexts);
  return (
    areTexts([name, owner, description, priority, writtenCondition, revision]) &&
    /^\d+$/.test(String(revision)) &&
    isRecord(value.display) &&
    areTexts(Object.values(value.display)) &&
    readGroup(value.condition) !== undefined &&
    Array.isArray(value.sections) &&
    value.sections.every(isSection)
  );
}
