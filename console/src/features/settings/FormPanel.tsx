// A side panel with one form, its error and its buttons.
import { Button, Stack } from "@mantine/core";
import { type ReactNode, useId } from "react";
import { useCommon } from "@/i18n";
import { ErrorNotice } from "@/ui/ErrorNotice";
import { SidePanel } from "@/ui/SidePanel";

interface Props {
  title: string;
  submitLabel: string;
  /** Default: "Cancel". */
  closeLabel?: string;
  pending: boolean;
  error: unknown;
  onSubmit(): void;
  onClose(): void;
  children: ReactNode;
}

export function FormPanel(props: Props) {
  const common = useCommon();
  const id = useId();
  const footer = (
    <>
      <div style={{ flex: 1, minWidth: 0 }}>
        <ErrorNotice error={props.error} />
      </div>
      <Button variant="default" onClick={props.onClose}>
        {props.closeLabel ?? common("cancel")}
      </Button>
      <Button type="submit" form={id} loading={props.pending}>
        {props.submitLabel}
      </Button>
    </>
  );
  return (
    <SidePanel opened onClose={props.onClose} title={props.title} width={640} footer={footer}>
      <form
        id={id}
        onSubmit={(event) => {
          event.preventDefault();
          if (event.target === event.currentTarget) props.onSubmit();
        }}
      >
        <Stack>{props.children}</Stack>
      </form>
    </SidePanel>
  );
}
