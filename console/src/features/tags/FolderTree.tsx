// The catalogue's folders, with the number of tags in each.
import { ActionIcon } from "@mantine/core";
import { ChevronDown, ChevronRight } from "lucide-react";
import { useState } from "react";
import { useFormat } from "@/i18n/format";
import { type Folder, UNFILED } from "./catalogue";
import classes from "./Tags.module.css";
import { useT } from "./texts";

interface Selection {
  selected: string;
  onSelect(path: string): void;
}

function Branch({ folder, depth, ...selection }: Selection & { folder: Folder; depth: number }) {
  const [t, f] = [useT(), useFormat()];
  const { name, path, count, children } = folder;
  const [open, setOpen] = useState(`${selection.selected}/`.startsWith(`${path}/`));
  const Chevron = open ? ChevronDown : ChevronRight;
  return (
    <li>
      <div
        className={classes.folder}
        style={{ paddingLeft: depth * 12 }}
        data-selected={path === selection.selected || undefined}
      >
        {children.length > 0 && (
          <ActionIcon
            size={24}
            aria-label={t("expand", { name })}
            aria-expanded={open}
            onClick={() => setOpen(!open)}
          >
            <Chevron size={14} />
          </ActionIcon>
        )}
        <button
          type="button"
          className={classes.folderButton}
          aria-current={path === selection.selected}
          onClick={() => {
            setOpen(true);
            selection.onSelect(path);
          }}
        >
          <span title={name}>{name}</span>
          <span>{f.number(count)}</span>
        </button>
      </div>
      {open && children.length > 0 && (
        <ul>
          {children.map((child) => (
            <Branch key={child.path} folder={child} depth={depth + 1} {...selection} />
          ))}
        </ul>
      )}
    </li>
  );
}

interface Props extends Selection {
  folders: Folder[];
  total: number;
  /** Absent if every tag has a folder. */
  unfiled: number | undefined;
}

export function FolderTree({ folders, total, unfiled, ...selection }: Props) {
  const t = useT();
  const all = [
    { name: t("allTags"), path: "", count: total, children: [] },
    ...folders,
    ...(unfiled === undefined
      ? []
      : [{ name: t("unfiled"), path: UNFILED, count: unfiled, children: [] }]),
  ];
  return (
    <nav className={classes.folders} aria-label={t("folders")}>
      <ul>
        {all.map((folder) => (
          <Branch key={folder.path} folder={folder} depth={0} {...selection} />
        ))}
      </ul>
    </nav>
  );
}
