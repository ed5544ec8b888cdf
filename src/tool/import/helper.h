/* `triton import-helper VERB [DIRECTORY [NAME]]` runs in the containers that an import starts on
 * both sides. DIRECTORY is a volume, or with NAME the parent of a bind mount's source.
 *
 * A copy grows in a hidden directory there, and `publish` moves it into place only if that place
 * is empty. So nothing that was written here can be overwritten, whatever happened before.
 *
 *   wait      is the container's first process, and ends when no other has run for an hour
 *   print     answers with the file DIRECTORY in base64
 *   kind      answers with "file" or "directory"; those verbs make such a placeholder NAME
 *   inspect   answers with what keeps NAME, which may be ".", from being received, or with nothing
 *   look      answers with a digit, the sum of `enum helper_found`
 *   send      makes a pass for each HELPER_PASS or HELPER_LAST on its input. It reports on stderr,
 *             in lines of JSON: {"done":0,"total":0,"sent":0,"idle":false}
 *   receive   is the other end of `send`
 *   publish, retract   move the copy into place, and back
 *
 * An answer is "ok ", a text and a newline. An error is a line on stderr. */
#ifndef TOOL_IMPORT_HELPER_H
#define TOOL_IMPORT_HELPER_H

#define HELPER_PASS  "p"
#define HELPER_LAST  "l"
#define HELPER_ENTRY "source" /* the name under which a bind mount's source is sent */

enum helper_found { FOUND_COPY = 1, FOUND_DATA = 2 };

int import_helper_main(int argc, char **argv);

#endif
