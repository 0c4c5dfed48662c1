// The action that opens the delivery wizard for any set of people.
import { Button } from "@mantine/core";
import { Send } from "lucide-react";
import type { People } from "@/api/people";
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useT } from "@/app/texts";

export function DeliverButton({
  people,
  title,
  variant,
}: {
  people: People;
  title: string;
  variant?: "default";
}) {
  const t = useT();
  if (!useSession().can("deliver")) return null;
  return (
    <Button
      variant={variant}
      component={Link}
      to={paths.deliver(people, title)}
      leftSection={<Send size={16} />}
    >
      {t("deliver")}
    </Button>
  );
}
