/** What people call a word of the API, in the languages of the console. */
export type Title = readonly [english: string, chinese: string];

/** The English explanation of a parameter is in its schema. */
export type ParameterTitle = readonly [english: string, chinese: string, chineseHelp: string];

export type TitleLanguage = 'en' | 'zh';
