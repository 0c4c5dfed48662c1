// Reads and writes the library.
import { useRpc, write } from "@/api";
import { MessageService, type SavedMessage } from "@/api/gen/tagma/delivery/v1/message_service_pb";
import { inOneLanguage } from "@/i18n/title";
import { freeName, type MessageDocument } from "./library";

export const useSavedMessages = () => useRpc(MessageService.method.listSavedMessages, {});

export const documentOf = ({ json }: SavedMessage): MessageDocument => JSON.parse(json);

export const titleOf = ({ title, name }: SavedMessage) => inOneLanguage(title) || name;

/** Returns a function that replaces `old`, or creates a message that is named after its title. */
export function useSaveMessage() {
  const taken = useSavedMessages().data?.messages.map(({ name }) => name) ?? [];
  return (keys: Required<Omit<MessageDocument, "message">>, old?: SavedMessage) =>
    write(MessageService.method.saveMessage, {
      json: JSON.stringify({ ...keys, message: old?.name ?? freeName(keys.title, taken) }),
      revision: old?.revision,
    });
}
