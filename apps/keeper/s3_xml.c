/* SPDX-License-Identifier: Apache-2.0
 *
 * See s3.h.
 */
#include <expat.h>
#include <stdio.h>
#include <string.h>

#include "s3.h"

struct walk {
    const char *root;
    s3_xml_visit *visit;
    void *context;
    unsigned depth;
    bool is_wrong;
    size_t length;
    char text[S3_TEXT_BYTES];
};

static void on_begin(void *data, const char *element, const char **attributes)
{
    struct walk *walk = data;
    (void)attributes;
    walk->is_wrong |= walk->depth++ == 0 && strcmp(element, walk->root) != 0;
    walk->length = 0;
}

static void on_text(void *data, const char *text, int length)
{
    struct walk *walk = data;
    if (walk->length + (size_t)length < sizeof(walk->text))
        memcpy(walk->text + walk->length, text, (size_t)length);
    walk->length += (size_t)length;
}

/* A text that is too long counts as empty. */
static void on_end(void *data, const char *element)
{
    struct walk *walk = data;
    walk->text[walk->length < sizeof(walk->text) ? walk->length : 0] = 0;
    if (walk->visit && !walk->is_wrong)
        walk->visit(walk->context, element, walk->text);
    walk->depth--;
    walk->length = 0;
}

bool s3_xml_walk(const char *xml, size_t bytes, const char *root, s3_xml_visit *visit,
                 void *context)
{
    struct walk walk = {.root = root, .visit = visit, .context = context};
    for (; bytes > 0 && strchr(" \t\r\n", *xml); bytes--) /* they keep a slow reply alive */
        xml++;
    XML_Parser parser = bytes > 0 ? XML_ParserCreate(NULL) : NULL;
    if (!parser)
        return false;
    XML_SetUserData(parser, &walk);
    XML_SetElementHandler(parser, on_begin, on_end);
    XML_SetCharacterDataHandler(parser, on_text);
    bool is_whole = XML_Parse(parser, xml, (int)bytes, 1) == XML_STATUS_OK;
    XML_ParserFree(parser);
    return is_whole && !walk.is_wrong;
}

struct search {
    const char *element;
    char *text;
};

static void search_visit(void *context, const char *element, const char *text)
{
    const struct search *search = context;
    if (strcmp(element, search->element) == 0)
        (void)snprintf(search->text, S3_TEXT_BYTES, "%s", text);
}

bool s3_xml_find(const struct s3 *s3, const char *root, const char *element,
                 char text[S3_TEXT_BYTES])
{
    text[0] = 0;
    return s3_xml_walk(s3->reply, s3->reply_bytes, root, search_visit,
                       &(struct search){element, text}) &&
           text[0] != 0;
}
