// Arranges the tags, tables and audiences of a profile under headings.
import type {
  PersonSegment,
  PersonTable,
  PersonTag,
  ProfileResponse,
  Template,
} from "@/api/gen/tagma/profile/v1/profile_service_pb";

export interface ProfileSection {
  heading: string;
  tags: PersonTag[];
  tables: PersonTable[];
  /** The listed audiences that contain the person. Absent if the section lists none. */
  segments?: PersonSegment[];
}

function pick<T extends { name: string }>(names: string[], items: T[]): T[] {
  return names.flatMap((name) => items.find((item) => item.name === name) ?? []);
}

export function templateSections(template: Template, profile: ProfileResponse): ProfileSection[] {
  return template.sections.map(({ heading, tags, tables, segments }) => ({
    heading,
    tags: pick(tags, profile.tags),
    tables: pick(tables, profile.tables),
    segments: segments.length > 0 ? pick(segments, profile.segments) : undefined,
  }));
}

/** One section per category, and last the tags that have none. */
export function categorySections(tags: PersonTag[], uncategorized: string): ProfileSection[] {
  const byCategory = new Map<string, PersonTag[]>();
  for (const tag of tags) {
    const group = byCategory.get(tag.category) ?? [];
    group.push(tag);
    byCategory.set(tag.category, group);
  }
  return [...byCategory]
    .sort(([a], [b]) => Number(a === "") - Number(b === ""))
    .map(([category, tags]) => ({
      heading: category.replaceAll("/", " / ") || uncategorized,
      tags,
      tables: [],
    }));
}
