/* `triton image`: the images that every account can create instances from. */
#ifndef TOOL_IMAGE_H
#define TOOL_IMAGE_H

#include "tool/options.h"

extern const char image_usage[];
extern const struct option image_options[];

int tool_image(int argc, char **argv);

#endif
